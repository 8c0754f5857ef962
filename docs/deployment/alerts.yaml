# Alerts for Prometheus, which reads /metrics of `ledgerfed serve`. Choose days to suit how often you have new rows.
groups:
  - name: ledgerfed
    rules:
      - alert: NoNewModel
        expr: time() - ledgerfed_last_model_timestamp_seconds > 3 * 86400
        annotations:
          summary: No shared model for three days. Members without new rows send nothing; ask them.
      - alert: RoundsGivenUp
        expr: ledgerfed_rounds_given_up_in_a_row >= 3
        annotations:
          summary: Too few members take part in time. `ledgerfed peers` shows who is silent.
      - alert: ChainAway
        expr: ledgerfed_index_stands_still == 1 or ledgerfed_blocks_behind > 100
        for: 15m
        annotations:
          summary: The chain does not answer, or took back what was final. The first page says why.
      - alert: NodeAway
        expr: ledgerfed_node_silent_seconds > 300
        annotations:
          summary: The node on this machine has stopped. Start `ledgerfed up` again; it goes on where it was.
      - alert: MembersSilent
        expr: ledgerfed_members_silent > 0
        for: 1h
        annotations:
          summary: The node here does not hear all members. `ledgerfed peers` names them.
      - alert: NodeSitsOut
        expr: ledgerfed_node_sits_out > 0
        for: 1h
        annotations:
          summary: The node here sends no update. `ledgerfed peers` gives the reason and a remedy.
      - alert: AccountNearlyEmpty  # a round costs some 150,000 gas, which the committee pays by turns
        expr: ledgerfed_account_wei < 1e16
        annotations:
          summary: A member of the committee can soon pay no transactions any more.
      - alert: DiskNearlyFull
        expr: ledgerfed_disk_free_bytes < 2e9
        annotations:
          summary: Less than 2 GB are free where the node keeps its index and documents.
      - alert: BreachProven
        expr: delta(ledgerfed_breaches[1d]) > 0
        annotations:
          summary: Somebody broke the protocol, and the ledger holds the proof. The audit trail says who.
