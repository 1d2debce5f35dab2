/** Raft's nodes without clocks. */
import type { Vocabulary } from "synod/lab/catalogue/scenarios/RaftKeyValue"
import type * as KeyValue from "synod/protocols/key-value/KeyValue"
import { machine } from "synod/protocols/key-value/KeyValue"
import { admitting } from "synod/protocols/raft/Admission"
import * as Config from "synod/protocols/raft/Config"
import * as Raft from "synod/protocols/raft/Raft"
import type { Rules } from "synod/protocols/raft/Rules"
import { published } from "synod/protocols/raft/Rules"
import { Replicas } from "../replicas.js"

type Options = Partial<Config.Config<KeyValue.Store, KeyValue.Command, KeyValue.Result>>

export class Cluster extends Replicas<Vocabulary> {
  /** The first nodes, and those that join, each with a name of one character. */
  constructor(
    voters: string,
    joiners = "",
    rules: Partial<Rules> = {},
    options: Options = {},
    isAdmitting = false
  ) {
    const config = Config.make({ machine, rules: { ...published, ...rules }, ...options })
    super(isAdmitting ? admitting(config, Raft.protocol(config)) : Raft.protocol(config), "flush", voters, joiners)
  }

  /** Makes a node the leader, even if the others hear another one. */
  elect(id: string): this {
    for (const other of this.states.keys()) if (other !== id) this.fire(other, "lease")
    return this.fire(id, "election")
  }
}
