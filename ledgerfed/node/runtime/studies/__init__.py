"""A node's part in the studies of its consortium: agreeing on them, and running them.

The route of a proposal. Paths are under this package, or else under ledgerfed.

A consortium is the federation of a node's directory. Each further study has a contract of its own, and a
folder `studies/NAME/` that is a node's directory without key, join endpoint and chain (ADR 75).

1. The proposer's files become settings, which it signs with a purpose (`sdk/studies.py`,
   `proposals/answering.py`, `protocol/charter.py`).
2. Nodes exchange the signed documents, and keep them (`proposals/exchange.py`, `membership/studies/book.py`).
3. A site reads what would leave it and where its patients are. Its policy may decline
   (`review/disclosing.py`, `review/overlap.py`, `review/declining.py`).
4. The approvals become the charter, and an approver deploys (`membership/studies/record.py`,
   `proposals/deploying.py`). Whatever waits has a way out (`membership/studies/waiting.py`, `lacking.py`).
5. Each approver derives the configuration, and compares it with the deployment
   (`membership/studies/genesis.py`).
6. A thread plays the rounds, within the site's limits. A few studies begin rounds at a time
   (`running/study_node.py`, `running/limits.py`, `running/turns.py`).
7. Its messages are encrypted for its members, and travel on the consortium's links
   (`transport/study_transport.py`, `transport/study_cipher.py`).
8. Nodes vote out those who leave. A complete plan rests. A quorum closes the study, and each site writes its
   final bundle (`running/shrinking.py`, `ending/closing.py`, `ending/closed_study.py`). The evidence is
   served from the store until it is erased (`running/study_lane.py`, `ending/evidence_server.py`).
9. An auditor checks the charter against the configuration (`audit/charter.py`).
"""
