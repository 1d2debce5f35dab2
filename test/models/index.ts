/** The models of Synod's own internals, by the names that `npm run model` takes. */
export { actorSessionEntry as actorSession } from "./ActorSession.js"
export { commitStoresEntry as commitStores } from "./CommitStores.js"
export { durableActorsEntry as durableActors } from "./DurableActors.js"
export { oneCommitEntry as oneCommit } from "./OneCommit.js"
export { transactionsEntry as transactions } from "./Transactions.js"
