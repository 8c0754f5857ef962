// What the mends of the client have in common.
import { createAddressFromString } from '@ethereumjs/util'

// These modules are not among the packages' exports.
export const fromPackage = (path) => import(new URL(`./node_modules/@ethereumjs/${path}.js`, import.meta.url))
export const fromClient = (path) => fromPackage(`client/dist/esm/src/${path}`)

export const say = (text) => console.log(`${new Date().toTimeString().slice(0, 8)} ${text}`)

// Imports of blocks and answers to requests take turns, so no answer shows half of an import.
let queue = Promise.resolve()
export function inTurn(work) {
  queue = queue.then(work, work)
  return queue
}

export async function stateAt(vm, block) {
  const copy = await vm.shallowCopy()
  await copy.stateManager.setStateRoot(block.header.stateRoot)
  return copy
}

export async function nonceAt(vm, block, address) {
  const { stateManager } = await stateAt(vm, block)
  const account = await stateManager.getAccount(createAddressFromString(address))
  return account?.nonce ?? 0n
}
