"""The task `network`: members train clients of their own, and share weights or predictions.

The route of a network's update. Paths are under this package, or else under ledgerfed.

The model is one vector in shards (ADR 72).

1. The founder's client gives the tensors and the first weights; a Flower app also the plan. The round's
   number draws who trains, and the certified rounds say when training ends (`founding.py`,
   `clients/clients.py`, `app_plan.py`, `consensus/draw.py`, `consensus/finish.py`).
2. The member's client trains in a worker process, or distils. Any failure becomes one line
   (`own_learners.py`, `clients/worker.py`, `clients/client_calls.py`, `clients/distillation.py`).
3. With `gossip_steps`, it averages with its neighbours in between (`clients/gossip.py`, `gossip.py`).
4. The difference is compressed into shards, which stay secret until the reveal. A late one waits for the next
   round (`clients/task.py`, `clients/vectors.py`, `consensus/aggregation/differences.py`, `training.py`).
5. Validators pull the shards, and score some updates. Members' usual times say how long to wait
   (`node/rounds/shards.py`, `scoring.py`, `clients/harm_scores.py`, `node/rounds/pacing.py`).
6. Each validator finds which updates bring something new, and applies the gates, the rule and the server
   optimiser, shard by shard (`consensus/vector/decision.py`, `consensus/aggregation/vectors.py`,
   `consensus/aggregation/optimizers.py`).
7. Each member evaluates the new model, and keeps its metrics. MLflow runs in a process of its own
   (`metrics.py`, `store/metrics.py`, `tracking.py`).
8. Nodes keep the updates, and delete old models and stray shards. A member moves old rounds into bundles. An
   auditor computes the models again (`node/rounds/kept_shards.py`, `node/rounds/stray_shards.py`,
   `node/runtime/storage/moving_rounds.py`, `audit/shards.py`, `audit/weights.py`).

The worker runs under the member's own interpreter. So `clients/worker_main.py` and the files that it imports
need only Python 3.10 and numpy. A Flower app has two workers: one trains, and one runs the ServerApp and
evaluates (`clients/flower/`, ADR 77).

The built-in Transformer is such a client. `tasks/transformer/model/architecture.py` describes it,
`tasks/transformer/model/transformer.py` trains it in PyTorch, and `tasks/transformer/model/inference.py`
predicts in numpy. `tasks/forecast/model/network_weight.py` and `tasks/transformer/model/risk_ensemble.py`
weigh it in a member's ensemble.
"""
