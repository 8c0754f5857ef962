"""The task `linked`: a service with signals learns a risk model from outcomes that stay at hospitals.

It is experimental: docs/protocol/linked.md has the protocol, which has had no outside review. The proposer is
the *service*, and every other member is a *hospital*. Paths are under this package, or else under ledgerfed.

1. With its proposal, the service encodes its users' signals (`model/users.py`), and draws its keys.
2. The service publishes each user's row under additive ElGamal, with proofs of their norms
   (`exchange/table.py`). Each hospital publishes its patients' blinded ids (`exchange/matching.py`).
3. The service answers the ids, and each hospital verifies the table (`consensus/intersection/table.py`).
4. Each hospital adds its patients' rows by outcome, and adds noise (`exchange/reply.py`).
5. The service opens the replies, fits (`model/fit.py`), and seals each user's score (`exchange/scores.py`).
6. The hospitals acknowledge, and open the scores of their own patients. The service erases its keys.

`service.py` and `hospital.py` take these steps, on nodes (`node/rounds/message_rounds.py`) and in
`simulation.py` alike.
"""
