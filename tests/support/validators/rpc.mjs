// Mends the client's JSON-RPC: calls and estimates fail under Clique, an estimate hides a revert, and there is
// no block 'pending'.
import { createBlock } from '@ethereumjs/block'
import { bytesToHex, createAddressFromString, createZeroAddress, hexToBytes } from '@ethereumjs/util'
import { fromClient, inTurn, stateAt } from './shared.mjs'

const { Eth } = await fromClient('rpc/modules/eth')
const { getBlockByOption } = await fromClient('rpc/helpers')
const HASH_LENGTH = 66
const CALL_GAS = 21000n
const CREATION_GAS = 53000n
const BYTE_GAS = 17n
const ONE_GWEI = '0x3b9aca00'

const quantity = (number) => `0x${number.toString(16)}`
const addressOf = (text) => (text ? createAddressFromString(text) : undefined)

// Runs a call on a copy of the state; 'pending' is an empty block after the newest.
async function simulate(eth, [call, tag = 'latest']) {
  let block = await getBlockByOption(tag === 'pending' ? 'latest' : tag, eth._chain)
  const vm = await stateAt(eth._vm, block)
  if (tag === 'pending') {
    const header = { ...block.header, number: block.header.number + 1n, parentHash: block.hash() }
    block = createBlock({ header }, { common: vm.common, skipConsensusFormatValidation: true })
  }
  const data = hexToBytes(call.data ?? call.input ?? '0x')
  const { execResult } = await vm.evm.runCall({
    caller: addressOf(call.from),
    origin: addressOf(call.from),
    to: addressOf(call.to),
    gasLimit: BigInt(call.gas ?? block.header.gasLimit),
    value: BigInt(call.value ?? 0),
    data,
    block: { header: Object.create(block.header, { coinbase: { value: createZeroAddress() } }) },
    skipBalance: true,
  })
  const failure = execResult.exceptionError?.error
  if (failure === 'revert') throw { code: 3, message: 'execution reverted', data: bytesToHex(execResult.returnValue) }
  if (failure) throw { code: -32000, message: failure }
  const intrinsicGas = (call.to ? CALL_GAS : CREATION_GAS) + BYTE_GAS * BigInt(data.length)
  return { ...execResult, intrinsicGas }
}

Eth.prototype.call = async function (params) {
  return bytesToHex((await simulate(this, params)).returnValue)
}

Eth.prototype.estimateGas = async function (params) {
  const { executionGasUsed, intrinsicGas } = await simulate(this, params)
  return quantity((executionGasUsed * 66n) / 64n + intrinsicGas) // an inner call keeps back a 64th
}

// It takes a block's hash for a number here.
const getBlockReceipts = Eth.prototype.getBlockReceipts
Eth.prototype.getBlockReceipts = async function ([block]) {
  if (block.length !== HASH_LENGTH) return getBlockReceipts.call(this, [block])
  const found = await this._chain.getBlock(hexToBytes(block)).catch(() => null)
  return found && getBlockReceipts.call(this, [quantity(found.header.number)])
}

// It fails for a transaction whose block was replaced.
for (const name of ['getTransactionByHash', 'getTransactionReceipt']) {
  const answer = Eth.prototype[name]
  Eth.prototype[name] = async function (params) {
    try {
      return await answer.call(this, params)
    } catch (error) {
      if (error.message.includes('not found in DB')) return null
      throw error
    }
  }
}

// It has words of its own for a transaction that it has already; these are Besu's.
const sendRawTransaction = Eth.prototype.sendRawTransaction
Eth.prototype.sendRawTransaction = async function (params) {
  try {
    return await sendRawTransaction.call(this, params)
  } catch (error) {
    if (error.message.includes('already in the TxPool')) throw { code: -32000, message: 'Known transaction' }
    throw error
  }
}

for (const name of Object.getOwnPropertyNames(Eth.prototype)) {
  if (name === 'constructor') continue
  const answer = Eth.prototype[name]
  Eth.prototype[name] = function (...all) {
    return inTurn(() => answer.apply(this, all))
  }
}

// Its pool takes no tip below 0.1 gwei from a peer, and it suggests less.
Eth.prototype.gasPrice = async () => ONE_GWEI
