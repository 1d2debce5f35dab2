/** Our engine in the process of the client, with the defaults of `ActorNode.layer` and of the engine. */
import { ActorNode } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import type { Started } from "../../../harness/Suite.js"
import { prepare, settingsOf, type Store } from "../rows/stores.js"
import { embedded } from "./chain.js"

export const start = async (store: Store): Promise<Started> => {
  const { place, remove } = await prepare(store)
  return embedded(ActorNode.layer([ActorWorkflows.engine()], settingsOf(store, place)), remove)
}
