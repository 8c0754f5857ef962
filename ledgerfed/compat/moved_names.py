"""The names that have left a module since a release; `compat.python.keep` gives them back to it.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

NAMES: Final[dict[str, dict[str, str]]] = {
    "audit": {
        "audit.bundle": "write_bundle",
        "audit.history": "ChainHead",
        "audit.report": "Status StepResult EpochSummary RoundSummary",
        "audit.trust": "TrustInputs",
        "compat.python.audit": (
            "AuditReport Certificate DisputeSummary FederationHistory read_bundle verify_bundle"
        ),
    },
    "cli.audit": {"node.runtime.storage.audit_export": "read_directory"},
    "cli.config": {
        "cli.progress": "Teller=TerminalReporter",
        "compat.python.cli_options": "network_options replace",
        "node.runtime.members.owner": "owned",
    },
    "cli.init": {
        "cli.progress": "Teller=TerminalReporter",
        "compat.python.cli_options": "network_options",
        "data.series.frequency": "DAY WEEK",
        "membership.first_names": "COMMON",
        "tasks.forecast.first_settings": "FEWEST_PEOPLE PEOPLE decide horizon",
    },
    "cli.join": {
        "cli.progress": "Teller=TerminalReporter",
        "compat.python.cli_options": "network_options partial",
        "node.runtime.partner": "ASK_SECONDS",
    },
    "cli.options": {"compat.python.cli_options": "Country Family Query listed"},
    "cli.progress": {"cli.progress": "Teller=TerminalReporter step_teller=step_reporter"},
    "cli.relay": {"cli.relay": "LOOK_SECONDS=POLL_SECONDS"},
    "cli.up_simulated": {"cli.up_simulated": "LOOK_SECONDS=POLL_SECONDS"},
    "compat.python.node": {"compat.python.node_bench": "Workbench forecast"},
    "consensus.information.sums": {"consensus.information.sums": "FORECAST=LEAST_SQUARES"},
    "consensus.newton.noisy_sums": {"consensus.newton.noisy_sums": "NOISY_RISK=NOISY_STEPS"},
    "consensus.newton.sums": {"consensus.newton.sums": "RISK=ONE_PASS"},
    "consensus.scheme": {
        "compat.python.schemes": "task_of",
        "consensus.information": "FORECAST=OPEN",
        "consensus.newton": "RISK=OPEN",
        "consensus.open_rules": "TaskRules=OpenRules",
        "consensus.vector": "NETWORK=OPEN",
    },
    "consensus.secure.rules": {
        "consensus.secure.rules": "Before=BatchStart After=BatchResult Opened=OpenedTotal"
    },
    "consensus.vector.decision": {"consensus.vector.measures": "AGAINST_PROGRESS"},
    "data.datasets": {
        "compat.python.datasets": "TRANSIT_EVENTS_BASIS load_transit",
        "data.datasets.health": "load_health_patients load_health_wards",
        "data.datasets.industry": "load_industry",
        "data.datasets.transit": "TRANSIT_BASIS",
    },
    "data.regression": {
        "data.regression.basis": "AGE ANY HELD OBSERVED STANDARD ChannelTerm fourier masked",
        "data.regression.information": "RIDGE",
    },
    "data.series": {
        "data.series.panel": "AlignedModality=Modality AlignedPanel=Panel Modality",
        "data.series.standardise": "TARGET channel_column",
    },
    "data.tables.member": {"data.tables.source": "Source"},
    "data.tables.public_holidays": {"data.tables.countries": "require_country"},
    "ledger": {
        "compat.python.deployment": "deploy",
        "compat.python.gateway": "LedgerGateway Terms",
        "ledger.artifact": "Artifact round_ledger",
        "ledger.calls": "TransactionKind",
        "ledger.challenges": "BrokenReceipt Challenge DoubledIndex TwoCertificates TwoStatements WrongMedian",
        "ledger.deployment": "Deployment",
        "ledger.keys": "DEMO_CHAIN_IDS DemoSigner LocalSigner Signer demo_key read_keystore write_keystore",
        "ledger.outbox": "Outbox",
        "ledger.transactions": "MinedTransaction",
        "ledger.views": "NOBODY LedgerState Notice RegisteredNode",
        "protocol.outbox": "OutboxEntry OutboxRow=OutboxEntry OutboxState OutboxStore",
        "protocol.replay.events": "BlockHeader",
    },
    "membership.announcements": {
        "membership.announcements": "BULLETIN=ANNOUNCEMENT Bulletin=FileAnnouncement"
    },
    "membership.defaults": {"tasks.forecast.defaults": "configuration forecast_privacy BATCHES"},
    "membership.endpoint_note": {
        "membership.endpoint_note": (
            "DoorNote=EndpointNote read_door_note=read_endpoint_note write_door_note=write_endpoint_note"
        ),
    },
    "membership.endpoint_notices": {"membership.endpoint_notices": "DoorNotice=EndpointNotice"},
    "membership.epochs": {
        "compat.python.seating": "Seating with_members",
        "membership.defaults": "fewest_updates hostile_bound",
        "protocol.configuration": "Gates",
        "tasks.forecast.thresholds": "derived",
        "tasks.network.defaults": "network_resized",
        "tasks.risk.defaults": "fewest_steps",
        "tasks.risk.noise_defaults": "fewest_noisy",
    },
    "membership.invitation": {"membership.invitation": "Door=JoinEndpoint"},
    "membership.invitees": {"membership.invitees": "Guest=Invitee GuestBook=Invitees"},
    "membership.owner_limits": {"compat.python.membership": "imposed"},
    "membership.settings": {
        "membership.settings": "Terms=Settings",
        "tasks.forecast.settings": "Decisions VARIATION_IS_TOLD LONGEST_STEP",
    },
    "membership.settings_file": {"membership.founder_file": "NO_TABLE"},
    "membership.table_options": {"compat.python.founding": "checked_source"},
    "node": {
        "node.rounds": (
            "FederationFile NodeAgent NodeService Ports Progress Reading TrainingContext UpdateMaker "
            "honest_update read_federation_file run_rounds write_federation_file"
        )
    },
    "node.rounds": {
        "tasks.forecast.model.training.local": "Reading",
        "tasks.forecast.model.training.update": "TrainingContext UpdateMaker honest_update",
    },
    "node.rounds.anchoring": {"node.rounds.anchoring": "LOOK_SECONDS=POLL_SECONDS"},
    "node.rounds.evidence_pool": {"node.rounds.evidence_pool": "Notebook=EvidencePool"},
    "node.rounds.context": {
        "node.rounds.evidence_pool": "Notebook=EvidencePool",
        "node.rounds.fetching": "MAX_FETCHED_BYTES",
        "node.rounds.reporting": "EVER",
        "node.rounds.signing": "SilentError",
        "protocol.update": "Exchange",
    },
    "node.rounds.step_schedule": {
        "node.rounds.step_schedule": "LOOKS_A_BLOCK=POLLS_A_BLOCK Looks=StepSchedule"
    },
    "node.rounds.round_trigger": {"node.rounds.round_trigger": "News=NewData"},
    "node.rounds.witnesses": {"node.rounds.handovers": "SURE"},
    "node.rounds.trainer": {
        "tasks.forecast.model.training.update": "TrainingContext UpdateMaker honest_update"
    },
    "node.runtime.chain.access": {"node.runtime.chain.access": "LOOK_SECONDS=POLL_SECONDS"},
    "node.runtime.chain.embedded": {"compat.python.raw_copies": "COPY"},
    "node.runtime.chain.hosting": {"node.runtime.chain.tempo": "IDLE_SECONDS"},
    "node.runtime.chain.move": {"node.runtime.chain.move": "Cast=HostVote"},
    "node.runtime.chain.recovery": {
        "compat.python.raw_copies": "replay set_aside",
        "compat.python.runtime": "CLOCKS_DIFFER_SECONDS",
        "node.runtime.chain.member_copies": (
            "ATTEMPTS LOOK_SECONDS=POLL_SECONDS NO_BLOCK PROGRESS_SECONDS TELL_SECONDS WAITING"
        ),
        "node.runtime.chain.trials": "SCRATCH catch_up",
    },
    "node.runtime.chain.replica": {"compat.python.raw_copies": "AT_ONCE ChainCopy"},
    "node.runtime.chain.stopped": {"compat.python.raw_copies": "copied_chain"},
    "node.runtime.founding": {
        "membership.objections": "FORCE_SECONDS CHALLENGE_SECONDS",
        "node.runtime.founding": "LOOK_SECONDS=POLL_SECONDS",
    },
    "node.runtime.health.standing": {"node.runtime.health.standing": "Standing=LedgerSummary"},
    "node.runtime.health.state_reporter": {
        "node.runtime.health.state_reporter": "Condition=StateReporter LOOK_SECONDS=SHORTEST_PAUSE"
    },
    "node.runtime.health.weak_points": {"node.runtime.health.weak_points": "Layout=Dependencies"},
    "node.runtime.members.admission": {"node.runtime.members.admission": "LOOK_SECONDS=POLL_SECONDS"},
    "node.runtime.members.file_follower": {"node.runtime.members.file_follower": "FileKeeper=FileFollower"},
    "node.runtime.members.governance": {"node.runtime.members.governance": "Moved=ChangeOutcome"},
    "node.runtime.members.handovers": {"compat.python.handovers": "Handovers"},
    "node.runtime.members.inviting": {
        "node.runtime.members.inviting": (
            "DOOR_PORT=ENDPOINT_PORT OTHER_DOORS=OTHER_ENDPOINTS door_address=endpoint_address "
            "pinned_door=pinned_endpoint"
        )
    },
    "node.runtime.members.join_endpoint": {
        "node.runtime.members.join_endpoint": (
            "LOOK_SECONDS=POLL_SECONDS door_duty=endpoint_duty founders_door=founders_endpoint"
        ),
    },
    "node.runtime.members.node_endpoint": {
        "node.runtime.members.node_endpoint": "Doorkeeper=NodeEndpoint LOOK_SECONDS=POLL_SECONDS"
    },
    "node.runtime.node": {"tasks.risk.node": "BATCHES"},
    "node.runtime.node_setup": {"compat.python.equipment": "Equipment"},
    "node.runtime.progress": {
        "node.runtime.privacy_line": "tell_privacy",
        "tasks.forecast.own_table": "tell_table",
    },
    "node.runtime.running": {"node.runtime.running": "Look=DutyStep"},
    "node.simulation.dry_run": {
        "node.simulation.shards": "MemoryShards",
        "tasks.forecast.simulation.dry_run": "DryRun",
    },
    "node.simulation.federation": {
        "tasks.forecast.simulation.nodes": "Member simulated_nodes",
        "tasks.network.simulation.nodes": "NetworkMember",
    },
    "sdk.functions": {"sdk.functions": "LOOK_SECONDS=POLL_SECONDS"},
    "store.indexer": {"store.indexer.finality": "parse_finality=Finality.from_text"},
    "tasks.forecast.families": {"tasks.forecast.families.family": "Iterated family_names"},
    "tasks.forecast.families.least_squares": {"compat.python.forecast_methods": "Staying stay"},
    "tasks.forecast.model.personalisation": {
        "compat.python.forecast_methods": "KAPPAS TEMPER Shrinkage shrinkage"
    },
    "tasks.forecast.refresh": {"tasks.forecast.refresh": "Renewing=ForecastRecord"},
    "tasks.forecast.sums": {"tasks.forecast.sums": "forecast_sums=NodeForecastSums"},
    "tasks.forecast.table_extent": {"tasks.forecast.table_extent": "Seen=TableHistory"},
    "tasks.network.shared_learner": {"tasks.network.shared_learner": "Use=LearnerSession"},
    "tasks.risk.due": {"tasks.risk.due": "Standing=FitStatus standing=fit_status"},
    "tasks.risk.model.checks": {"compat.python.risk_checks": "in_other_units outside_ranges"},
    "tasks.risk.model.founding": {"tasks.risk.model.offers": "BENT MOST_COLUMNS"},
    "tasks.transformer.forecast": {"tasks.transformer.forecast": "keeper=recorder"},
    "tasks.transformer.risk": {"tasks.transformer.risk": "keeper=recorder"},
    "transport": {"compat.python.network": "Fault deliver"},
    "transport.in_process": {"compat.python.network": "RECENT"},
    "transport.stalls": {"transport.stalls": "LOOK_SECONDS=POLL_SECONDS"},
    "transport.zenoh_transport": {"transport.lanes": "ANSWERERS MAX_AT_ONCE"},
}
"""For each module, where its released names are today; `old=new` where a name has changed."""
RENAMED: Final = {
    "node.runtime.chain.access": {"ChainAccess.reached": "own=setup"},
    "node.runtime.chain.recovery": {"take_over": "own=index"},
    "node.runtime.chain.replica": {"still_missing": "own=index", "best_history": "own=present"},
    "node.runtime.chain.votes": {"newest_place": "own=known", "number_to_follow": "own=cast"},
    "node.runtime.health.state_reporter": {"StateReporter.__init__": "own=setup"},
    "node.runtime.members.roster": {"Roster.__init__": "own=setup"},
}
"""For the functions and methods of each module, a parameter's released name and today's."""
