import * as Context from "effect/Context"
import type { NetworkService } from "../../../network/Network.js"
import type { StorageService } from "../../../storage/Storage.js"

/** The simulator gives this to each of its nodes. A `Network` or `Storage` of an application never changes a plan. */
export class SimulatedNode extends Context.Tag("synod/internal/SimulatedNode")<
  SimulatedNode,
  { readonly name: string; readonly network: NetworkService; readonly storage: StorageService }
>() {}
