-- What the migrations make of an empty database; scripts/write_schema.py writes this file.
CREATE TABLE alembic_version (
	version_num VARCHAR(32) NOT NULL,
	CONSTRAINT alembic_version_pkc PRIMARY KEY (version_num)
);

CREATE TABLE blocks (
	federation INTEGER NOT NULL,
	hash BLOB NOT NULL,
	number BIGINT NOT NULL,
	parent_hash BLOB NOT NULL,
	timestamp BIGINT NOT NULL,
	canonical BOOLEAN NOT NULL,
	CONSTRAINT ck_blocks_hash_length CHECK (length(hash) = 32),
	CONSTRAINT ck_blocks_parent_hash_length CHECK (length(parent_hash) = 32),
	CONSTRAINT fk_blocks_federation FOREIGN KEY(federation) REFERENCES federations (id),
	CONSTRAINT pk_blocks PRIMARY KEY (federation, hash)
);

CREATE TABLE chain_events (
	federation INTEGER NOT NULL,
	block_hash BLOB NOT NULL,
	log_index BIGINT NOT NULL,
	tx_hash BLOB NOT NULL,
	kind VARCHAR(32) NOT NULL,
	round BIGINT NOT NULL,
	arguments TEXT NOT NULL,
	CONSTRAINT ck_chain_events_block_hash_length CHECK (length(block_hash) = 32),
	CONSTRAINT ck_chain_events_tx_hash_length CHECK (length(tx_hash) = 32),
	CONSTRAINT fk_chain_events_federation FOREIGN KEY(federation, block_hash) REFERENCES blocks (federation, hash),
	CONSTRAINT pk_chain_events PRIMARY KEY (federation, block_hash, log_index)
);

CREATE TABLE checkpoints (
	federation INTEGER NOT NULL,
	number BIGINT NOT NULL,
	hash BLOB NOT NULL,
	finalized BIGINT NOT NULL,
	head BIGINT NOT NULL,
	trouble TEXT,
	CONSTRAINT ck_checkpoints_hash_length CHECK (length(hash) = 32),
	CONSTRAINT fk_checkpoints_federation FOREIGN KEY(federation) REFERENCES federations (id),
	CONSTRAINT pk_checkpoints PRIMARY KEY (federation)
);

CREATE TABLE federations (
	id INTEGER NOT NULL,
	chain_id BIGINT NOT NULL,
	contract BLOB NOT NULL,
	first_block BIGINT NOT NULL, contract_version BIGINT DEFAULT '2' NOT NULL,
	CONSTRAINT ck_federations_contract_length CHECK (length(contract) = 20),
	CONSTRAINT pk_federations PRIMARY KEY (id),
	CONSTRAINT uq_federations_chain_id UNIQUE (chain_id, contract)
);

CREATE TABLE journal (
	chain_id BIGINT NOT NULL,
	contract BLOB NOT NULL,
	node BIGINT NOT NULL,
	round BIGINT NOT NULL,
	step VARCHAR(64) NOT NULL,
	data BLOB NOT NULL,
	CONSTRAINT ck_journal_contract_length CHECK (length(contract) = 20),
	CONSTRAINT pk_journal PRIMARY KEY (chain_id, contract, node, round, step)
);

CREATE TABLE "outbox" (
	chain_id BIGINT NOT NULL,
	contract BLOB NOT NULL,
	round_number BIGINT NOT NULL,
	kind VARCHAR(32) NOT NULL,
	sender BLOB NOT NULL,
	attempt BIGINT NOT NULL,
	data BLOB NOT NULL,
	state VARCHAR(16) NOT NULL,
	nonce BIGINT,
	raw BLOB,
	tx_hash BLOB,
	block_number BIGINT,
	block_hash BLOB,
	gas_used BIGINT,
	reason TEXT,
	earlier BLOB,
	CONSTRAINT ck_outbox_block_hash_length CHECK (length(block_hash) = 32),
	CONSTRAINT ck_outbox_contract_length CHECK (length(contract) = 20),
	CONSTRAINT ck_outbox_sender_length CHECK (length(sender) = 20),
	CONSTRAINT ck_outbox_tx_hash_length CHECK (length(tx_hash) = 32),
	CONSTRAINT pk_outbox PRIMARY KEY (chain_id, contract, round_number, kind, sender, attempt)
);

CREATE TABLE "reputations" (
	federation INTEGER NOT NULL,
	round BIGINT NOT NULL,
	node BIGINT NOT NULL,
	a BIGINT NOT NULL,
	b BIGINT NOT NULL,
	va BIGINT NOT NULL,
	vb BIGINT NOT NULL,
	quarantined_until BIGINT NOT NULL,
	salt BLOB,
	CONSTRAINT ck_reputations_salt_length CHECK (length(salt) = 32),
	CONSTRAINT fk_reputations_federation FOREIGN KEY(federation) REFERENCES federations (id),
	CONSTRAINT pk_reputations PRIMARY KEY (federation, round, node)
);

CREATE TABLE "responses" (
	federation INTEGER NOT NULL,
	transcript BLOB NOT NULL,
	resource VARCHAR(200) NOT NULL,
	body BLOB NOT NULL,
	CONSTRAINT ck_responses_transcript_length CHECK (length(transcript) = 32),
	CONSTRAINT fk_responses_federation FOREIGN KEY(federation) REFERENCES federations (id),
	CONSTRAINT pk_responses PRIMARY KEY (federation, transcript, resource)
);

CREATE TABLE rounds (
	federation INTEGER NOT NULL,
	number BIGINT NOT NULL,
	phase BIGINT NOT NULL,
	opened_at BLOB NOT NULL,
	base_model BLOB NOT NULL,
	opened_block BIGINT NOT NULL,
	window_end BIGINT NOT NULL,
	root BLOB,
	n BIGINT,
	sealed_block BIGINT,
	forced BIGINT NOT NULL,
	score_root BLOB,
	scored_block BIGINT,
	manifest BLOB,
	evidence BLOB,
	model BLOB,
	reputation_root BLOB,
	ended_block BIGINT,
	aborted_in BIGINT,
	transcript BLOB NOT NULL,
	epoch BIGINT NOT NULL,
	attempt BIGINT NOT NULL,
	unfolded BOOLEAN NOT NULL,
	CONSTRAINT ck_rounds_base_model_length CHECK (length(base_model) = 32),
	CONSTRAINT ck_rounds_evidence_length CHECK (length(evidence) = 32),
	CONSTRAINT ck_rounds_manifest_length CHECK (length(manifest) = 32),
	CONSTRAINT ck_rounds_model_length CHECK (length(model) = 32),
	CONSTRAINT ck_rounds_opened_at_length CHECK (length(opened_at) = 32),
	CONSTRAINT ck_rounds_reputation_root_length CHECK (length(reputation_root) = 32),
	CONSTRAINT ck_rounds_root_length CHECK (length(root) = 32),
	CONSTRAINT ck_rounds_score_root_length CHECK (length(score_root) = 32),
	CONSTRAINT ck_rounds_transcript_length CHECK (length(transcript) = 32),
	CONSTRAINT fk_rounds_federation FOREIGN KEY(federation) REFERENCES federations (id),
	CONSTRAINT pk_rounds PRIMARY KEY (federation, number)
);

CREATE INDEX ix_blocks_federation ON blocks (federation, number);

CREATE INDEX ix_chain_events_federation ON chain_events (federation, round);

CREATE INDEX ix_outbox_sender ON outbox (chain_id, sender, state);

CREATE INDEX ix_reputations_node ON reputations (federation, node, round);

CREATE INDEX ix_rounds_phase ON rounds (federation, phase, number);

CREATE INDEX ix_rounds_transcript ON rounds (federation, transcript);

CREATE INDEX ix_rounds_waiting ON rounds (federation, number) WHERE manifest IS NOT NULL AND unfolded = 0;

CREATE TRIGGER chain_events_no_delete BEFORE DELETE ON chain_events BEGIN SELECT RAISE(ABORT, 'chain_events is append-only'); END;

CREATE TRIGGER chain_events_no_update BEFORE UPDATE ON chain_events BEGIN SELECT RAISE(ABORT, 'chain_events is append-only'); END;

CREATE TRIGGER journal_no_delete BEFORE DELETE ON journal BEGIN SELECT RAISE(ABORT, 'journal is append-only'); END;

CREATE TRIGGER journal_no_update BEFORE UPDATE ON journal BEGIN SELECT RAISE(ABORT, 'journal is append-only'); END;

CREATE VIEW audit_trail AS SELECT e.federation, b.number AS block_number, e.log_index, e.block_hash, e.tx_hash, e.kind, e.round, e.arguments, b.timestamp, b.canonical FROM chain_events e JOIN blocks b ON b.federation = e.federation AND b.hash = e.block_hash;

INSERT INTO "alembic_version" VALUES('0007');
