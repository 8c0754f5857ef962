"""What all members must agree on, to the byte: documents, hashes, Merkle trees, signatures.

Main terms, by the module that defines them:
- `leaf.py`: leaf, opening.
- `update.py`: payload.
- `entry.py`: entry.
- `network/vector.py`: shard.
- `score.py`: score, commitment, reveal.
- `evidence.py`: evidence.
- `manifest.py`: manifest, gate, index.
- `model.py`: base model, genesis.
- `transition.py`: transition, seal, force, receipt, certificate, dispute, tail.
- `transcript.py`: transcript.
- `quorum.py`: committee, seat.
- `turns.py`: relayer, phase, idle round.
- `round_limits.py`: window.
- `replay/epochs.py`: epoch.
- `reputation.py`: good and bad evidence.
- `fixedpoint.py`: scale.
"""
