// Lets the client run contracts and seal transactions under Clique.
import { createSealedCliqueBlockHeader } from '@ethereumjs/block'
import { EVM } from '@ethereumjs/evm'
import { createZeroAddress } from '@ethereumjs/util'
import { BlockBuilder } from '@ethereumjs/vm'
import { fromClient, fromPackage, inTurn, say } from './shared.mjs'

const { hardforksDict } = await fromPackage('common/dist/esm/hardforks')
const { Miner } = await fromClient('miner/miner')

// Its Clique ends at London. Add PUSH0, the initcode limit, MCOPY and TLOAD.
hardforksDict.london.eips.push(3855, 3860, 5656, 1153)

// It runs no contract at all, for want of this option.
const runCall = EVM.prototype.runCall
EVM.prototype.runCall = function (options) {
  this._optsCached.cliqueSigner ??= () => createZeroAddress()
  return runCall.call(this, options)
}

// It seals no transaction, since it runs them in a header without a seal.
const addTransaction = BlockBuilder.prototype.addTransaction
BlockBuilder.prototype.addTransaction = function (...all) {
  const plain = this.headerData
  const { common, cliqueSigner: key } = this.blockOpts
  const sealed = createSealedCliqueBlockHeader({ ...plain, gasUsed: this.gasUsed }, key, { common, freeze: false })
  this.headerData = { ...plain, extraData: sealed.extraData }
  return addTransaction.apply(this, all).finally(() => {
    this.headerData = plain
  })
}

// It seals too early after an import, and never tries again after it had to pass.
const assembleBlock = Miner.prototype.assembleBlock
Miner.prototype.assembleBlock = async function () {
  await inTurn(() => {})
  const parent = this.latestBlockHeader()
  const wait = Number(parent.timestamp) * 1000 + this.period - Date.now()
  if (wait > 0) return this.queueNextAssembly(wait)
  try {
    await assembleBlock.call(this)
  } catch (error) {
    this.assembling = false
    say(`not sealed: ${error.message}`)
  }
  if (this.latestBlockHeader().number === parent.number) await this.queueNextAssembly(this.period)
}
