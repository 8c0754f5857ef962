# Alerts for Prometheus, which reads /metrics of a node's dashboard or of `ledgerfed serve`: see prometheus.yaml.
groups:
  # These fire within 30 s. The server has waited already, so they need no `for`.
  - name: ledgerfed-now
    interval: 2s
    rules:
      - alert: ServerAway
        expr: up{job="ledgerfed"} == 0
        for: 10s
        annotations:
          summary: The node or `ledgerfed serve` does not answer, so no other alert can fire. Start it again.
      - alert: ChainAway
        expr: >-
          ledgerfed_chain_away == 1 or ledgerfed_index_stands_still == 1
          or timestamp(ledgerfed_chain_last_look_timestamp_seconds)
          - (ledgerfed_chain_last_look_timestamp_seconds > 0) > ledgerfed_chain_patience_seconds
        annotations:
          summary: The chain does not answer, makes no blocks, or took back what was final. See `ledgerfed status`.
      - alert: NodeAway
        expr: ledgerfed_node_stopped == 1
        annotations:
          summary: The node on this machine has stopped. Start `ledgerfed up` again; it goes on where it was.
      - alert: QuorumMissing
        expr: ledgerfed_quorum_missing == 1
        annotations:
          summary: Too few members are heard to certify a round. `ledgerfed status` names the others.
      - alert: InvalidBlock
        expr: ledgerfed_invalid_block == 1
        annotations:
          summary: The chain's host has handed out an invalid block. `ledgerfed status` names it, and the way out.
      - alert: RoundsLacking
        expr: ledgerfed_rounds_lacking == 1
        annotations:
          summary: The chain lacks rounds or decisions that this site has seen. `ledgerfed status` names them, and the way out.
      - alert: RulesMissing
        expr: ledgerfed_rules_missing == 1
        annotations:
          summary: The node here cannot follow the rules in force. `ledgerfed status` says why.
      - alert: TooFewUpdates
        expr: ledgerfed_too_few_updates == 1
        annotations:
          summary: Too few members send an update for a round to be certified. `ledgerfed status` names those that skip rounds.
      - alert: RoundsGivenUp
        expr: ledgerfed_rounds_failed >= 2
        annotations:
          summary: The last {{ $value }} rounds were given up. `ledgerfed status` says which, since when and why.
      - alert: TermsChanged
        expr: ledgerfed_terms_changed == 1
        annotations:
          summary: New terms disclose more than this member has accepted; it sends nothing under them. See `ledgerfed status`.
      - alert: PolicyDamaged
        expr: ledgerfed_policy_damaged == 1
        annotations:
          summary: The site's policy cannot be read, so no study gets data. `ledgerfed policy` says what is wrong.
      - alert: ChangeWaits
        expr: ledgerfed_change_waits == 1
        labels:
          severity: info
        annotations:
          summary: A change of members or rules lacks votes, or has not begun. `ledgerfed status` has the command.
  - name: ledgerfed
    rules:
      - alert: NoNewModel  # choose the days to suit how often you have new rows
        expr: time() - ledgerfed_last_model_timestamp_seconds > 3 * 86400
        annotations:
          summary: No global model for three days. Members without new rows send nothing; ask them.
      - alert: IndexBehind
        expr: ledgerfed_blocks_behind > 100
        for: 15m
        annotations:
          summary: The index does not keep up with the chain. Give it a faster endpoint.
      - alert: MembersSilent
        expr: ledgerfed_members_unheard == 1
        for: 5m
        annotations:
          summary: The node here does not hear all members. `ledgerfed status` names them.
      - alert: MembersOutdated
        expr: ledgerfed_members_outdated == 1
        annotations:
          summary: Members must upgrade ledgerfed. `ledgerfed status` names them.
      - alert: CertificateExpires
        expr: ledgerfed_certificate_expires == 1
        for: 1m
        annotations:
          summary: The certificate of this node's port expires within 14 days, has expired, or cannot be used. See `ledgerfed status`.
      - alert: MemberSitsOut  # a private directory tells the names only to a reader key
        expr: ledgerfed_member_sits_out == 1 or on (instance) ledgerfed_members_sit_out == 1
        for: 1h
        annotations:
          summary: '{{ or $labels.member "A member" }} sends no update. `ledgerfed status` on its machine gives the reason.'
      - alert: DataUnreadable
        expr: ledgerfed_data_unreadable == 1
        for: 5m
        annotations:
          summary: The node here cannot read its data, and goes on with what it read before. `ledgerfed status` says why.
      - alert: ModelDrifts
        expr: ledgerfed_model_drifts == 1 or ledgerfed_studies_drifting > 0
        for: 5m
        annotations:
          summary: A certified risk model has drifted on this site's later outcomes. `ledgerfed status` says which, and how.
      - alert: DriftUnmeasured
        expr: ledgerfed_drift_unmeasured == 1 or ledgerfed_studies_unmeasured > 0
        for: 5m
        annotations:
          summary: The node here cannot measure a risk model's drift. `ledgerfed status` says why.
      - alert: NodeSitsOut
        expr: ledgerfed_node_sits_out > 0
        for: 1h
        annotations:
          summary: The node here sends no update. `ledgerfed status` gives the reason and a remedy.
      - alert: StudyHeldUp  # a reader key gets the values of its studies by name, too
        expr: ledgerfed_studies_held_up > 0 or ledgerfed_studies_unreadable == 1
        for: 1m
        annotations:
          summary: A study makes no rounds at this site. `ledgerfed study list` says which, and why.
      - alert: StudyWaits
        expr: ledgerfed_studies_waiting > 0
        labels:
          severity: info
        annotations:
          summary: A study waits for this site. `ledgerfed study list` has the command.
      - alert: AccountNearlyEmpty  # the committee pays by turns; where gas is free, the metric is left out
        expr: ledgerfed_account_wei < 1e16
        annotations:
          summary: A member of the committee can soon pay no transactions any more.
      - alert: DiskNearlyFull
        expr: ledgerfed_disk_free_bytes < 2e9
        annotations:
          summary: Less than 2 GB are free where the node keeps its index and documents. Make room elsewhere; it needs all its files.
      - alert: BreachProven
        expr: delta(ledgerfed_breaches[1d]) > 0
        annotations:
          summary: Somebody broke the protocol, and the ledger holds the proof. The audit trail says who.
