# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title One place that reverts with a reason
@license Apache-2.0
@notice A call of `require` takes about 50 bytes of code less than `assert`, and costs more gas. It keeps the contract
    within EIP-170; what each round pays for, and the dearest challenge, use `assert`.
"""


@internal
@pure
def require(holds: bool, reason: String[32]):
    assert holds, reason
