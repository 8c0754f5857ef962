"""Gives a node a validator or relayer of another class, such as one that misbehaves."""

from __future__ import annotations


def replace_validator(agent, kind) -> None:
    """The agent's relayer and challenger keep the validator that they were given."""
    node = agent.node
    shared = node.chain, node.inbox, node.timing, node.signing, node.publisher
    agent._validator = kind(*shared, node.fetcher, node.reporter, node.ports.blobs, agent.task)


def replace_relayer(agent, kind) -> None:
    node = agent.node
    shared = node.chain, node.inbox, node.timing, node.signing, node.publisher
    agent._relayer = kind(*shared, node.listener, node.reporter, node.ports.ledger, agent._validator)
