/** What a benchmark gives to a node that it runs as a process. That node has real sockets and files, and reads no variables. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type { NetworkService } from "../../network/Network.js"
import type { Services } from "./Services.js"
import type { Settings } from "./settings/settings.js"

export class HarnessedNode extends Context.Service<HarnessedNode, {
  /** Returns the options of the application with the name, the peers and the folder of the benchmark. */
  readonly place: (options: Settings) => Settings
  /** Returns the network of the node, with the faults of the benchmark. */
  readonly wrap: (tcp: NetworkService) => Effect.Effect<NetworkService, never, Scope.Scope>
  readonly onStart: (services: Services) => void
}>()("synod/internal/HarnessedNode") {}

export const harnessedNode = Effect.map(Effect.serviceOption(HarnessedNode), Option.getOrUndefined)

/** The problem of a part of a layer that could reach real data. */
export const outsideOfBenchmark = (part: string): string =>
  `${part} could reach real data, but a benchmark on processes has its own network and folders. Remove it from ` +
  "`layer`. To measure a running cluster, give the benchmark a `caller`, and run it with --on cluster"
