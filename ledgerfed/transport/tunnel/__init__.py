"""Connections to a node's one port: the project's own pinned TLS inside a WebSocket (RFC 6455) over TLS.

The outer layer looks like any web traffic, so it passes proxies, also those that open TLS. Nothing relies on
it: the inner layer is checked from end to end. This package is the dialling side, and what both sides share;
`transport.front` listens.
"""
