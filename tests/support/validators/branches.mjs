// Lets validators agree after a fork. The client compares peers by their handshake only, and never fetches a
// side branch. Here each announces its head, fetches ancestors by hash, and takes the heavier branch, or on a
// tie the one with the lower hash.
import { setTimeout as sleep } from 'node:timers/promises'
import { cliqueSigner, createBlockFromBytesArray } from '@ethereumjs/block'
import { CliqueConsensus } from '@ethereumjs/blockchain'
import { bytesToHex as hex } from '@ethereumjs/util'
import { fromClient, inTurn, nonceAt, say } from './shared.mjs'

const { FullSynchronizer } = await fromClient('sync/fullsync')
const { PeerPool } = await fromClient('net/peerpool')
const ANNOUNCE_MS = 2000
const RECENT_BLOCKS = 8
const BATCH_BLOCKS = 32

// "Recently signed" is judged on the block's own branch.
const seals = new Map()
let headHash

function noteSeal(header) {
  if (header.number === 0n) return
  seals.set(hex(header.hash()), { signer: cliqueSigner(header).toString(), parent: hex(header.parentHash) })
}

CliqueConsensus.prototype.cliqueCheckRecentlySigned = function (header) {
  const signer = cliqueSigner(header).toString()
  const hasParent = header.parentHash.some(Boolean) // the miner asks with a bare header
  let seal = seals.get(hasParent ? hex(header.parentHash) : headHash)
  for (let back = 1; seal && back < this.cliqueSignerLimit(header.number); back++) {
    if (seal.signer === signer) return true
    seal = seals.get(seal.parent)
  }
  return false
}

// The client would take the answer to this regular request for that to a fetch.
PeerPool.prototype._peerBestHeaderUpdate = async () => {}
FullSynchronizer.prototype.runExecution = async () => {}
FullSynchronizer.prototype.handleNewBlockHashes = () => {}

FullSynchronizer.prototype.start = async function () {
  this.running = true
  inTurn(async () => {
    while (!this.execution.started) await sleep(100)
    await this.execution.run(true, false)
  })
  const recent = await this.chain.getBlocks(this.chain.blocks.height, RECENT_BLOCKS, 0, true)
  for (const block of recent) noteSeal(block.header)
  headHash = hex(this.chain.blocks.latest.hash())
  setInterval(() => announce(this), ANNOUNCE_MS)
}

FullSynchronizer.prototype.handleNewBlock = async function (block, peer) {
  try {
    if (await has(this.chain, block.hash())) return
    const branch = await fetchBranch(this, block, peer)
    await inTurn(() => importBranch(this, branch, peer))
  } catch (error) {
    say(`block ${block.header.number} not taken: ${error.message}`)
  }
}

function announce({ pool, chain }, source) {
  for (const peer of pool.peers.filter((other) => other !== source)) {
    try {
      peer.eth?.send('NewBlock', [chain.blocks.latest, chain.blocks.td])
    } catch (error) {
      say(`head not announced: ${error.message}`)
    }
  }
}

function has(chain, hash) {
  return chain.blockchain.getBlock(hash).then(() => true, () => false)
}

// Returns a block with its unknown ancestors, the oldest first.
async function fetchBranch(sync, block, peer) {
  const branch = [block]
  if (await has(sync.chain, block.header.parentHash)) return branch
  if (sync.isFetching) return [] // the client mixes up the answers to two requests
  sync.isFetching = true
  try {
    while (!(await has(sync.chain, branch[0].header.parentHash))) {
      branch.unshift(...(await fetchAncestors(sync.chain, branch[0], peer)))
    }
  } finally {
    sync.isFetching = false
  }
  return branch
}

// Returns the nearest unknown ancestors of a block, the oldest first.
async function fetchAncestors(chain, block, peer) {
  let wanted = block.header.parentHash
  const max = Math.min(BATCH_BLOCKS, Number(block.header.number))
  const [, offered] = (await peer.eth.getBlockHeaders({ block: wanted, max, reverse: true })) ?? []
  const headers = []
  for (const header of offered ?? []) {
    if (hex(header.hash()) !== hex(wanted) || (await has(chain, wanted))) break
    headers.unshift(header)
    wanted = header.parentHash
  }
  if (!headers.length) throw new Error('the peer has not sent its parent')
  const [, bodies] = (await peer.eth.getBlockBodies({ hashes: headers.map((header) => header.hash()) })) ?? []
  if (bodies?.length !== headers.length) throw new Error('the peer has not sent the bodies of its ancestors')
  return headers.map((header, at) => createBlockFromBytesArray([header.raw(), ...bodies[at]], { common: header.common }))
}

async function importBranch(sync, branch, peer) {
  const { chain, execution } = sync
  const before = chain.blocks.latest
  for (const block of branch) {
    if (!(await has(chain, block.hash()))) await putBlock(chain, block)
  }
  const head = await chain.blockchain.getCanonicalHeadBlock()
  if (hex(head.hash()) === hex(before.hash())) return

  const lost = await replacedBlocks(chain.blockchain, before, head)
  if (lost.length) {
    say(`reorganisation: ${lost.length} blocks replaced, head ${head.header.number}`)
    await chain.blockchain.setIteratorHead('vm', lost[0].header.parentHash)
  }
  await execution.run(true, false)
  headHash = hex(head.hash())
  await chain.update()
  await renewPool(sync, lost, head)
  announce(sync, peer)
}

async function putBlock(chain, block) {
  const { blockchain } = chain
  const head = await blockchain.getCanonicalHeadBlock()
  const weight = (await blockchain.getParentTD(block.header)) + block.header.difficulty
  const winsTie = weight === (await chain.getTd(head.hash())) && hex(block.hash()) < hex(head.hash())
  const weigh = blockchain.getTotalDifficulty
  if (winsTie) {
    // The client takes only a heavier branch, so its head is made lighter for this moment.
    blockchain.getTotalDifficulty = async (hash, number) => {
      const total = await weigh.call(blockchain, hash, number)
      return hex(hash) === hex(head.hash()) ? total - 1n : total
    }
  }
  try {
    await blockchain.putBlock(block)
  } finally {
    blockchain.getTotalDifficulty = weigh
  }
  noteSeal(block.header)
}

// Returns the blocks up to the former head that the chain no longer has, the oldest first.
async function replacedBlocks(blockchain, before, head) {
  async function isKept({ header }) {
    if (header.number > head.header.number) return false
    return hex((await blockchain.getBlock(header.number)).hash()) === hex(header.hash())
  }
  const lost = []
  for (let block = before; !(await isKept(block)); block = await blockchain.getBlock(block.header.parentHash)) {
    lost.unshift(block)
  }
  return lost
}

// The transactions of lost blocks wait again, and those that the chain has leave the pool.
async function renewPool({ txPool, execution }, lost, head) {
  for (const tx of lost.flatMap((block) => block.transactions)) {
    await txPool.add(tx, true).catch(() => {}) // refused if the new branch has it too
  }
  for (const [sender, waiting] of txPool.pool) {
    const nonce = await nonceAt(execution.vm, head, `0x${sender}`)
    for (const { tx, hash } of waiting) {
      if (tx.nonce < nonce) txPool.removeByHash(hash, tx)
    }
  }
}
