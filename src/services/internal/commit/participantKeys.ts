/** The keys of what our own participants have beyond `Participant`. `owner.ts` and `ownStore.ts` describe the values. */

export const ownerKey = Symbol("synod/owner")

export const ownStoreKey = Symbol("synod/own store")
