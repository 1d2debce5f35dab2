import type * as Layer from "effect/Layer"
import type { Network } from "../../network/Network.js"
import type { ReplicaOptions } from "../../services/consensus/ReplicaOptions.js"
import type { Consensus } from "../../services/consensus/ReplicatedStateMachine.js"
import type { Storage } from "../../storage/Storage.js"
import type { Plan } from "./settings/plan.js"
import type { InvalidSettings } from "./settings/settings.js"

/** Returns the layer of an algorithm. The plan sets its timeouts. */
export type Algorithm = (
  options: ReplicaOptions & { readonly joins: boolean },
  plan: Plan
) => Layer.Layer<Consensus, InvalidSettings, Network | Storage>
