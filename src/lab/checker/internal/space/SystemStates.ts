/** Reads the states of a system from their vectors, whole or in parts. */
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Envelope, System, SystemModel } from "../../../model/SystemModel.js"
import { Tuples } from "../tables/Tuples.js"
import { declaredOnly, envelopeFields, knownOnly } from "./DeclaredReads.js"
import type { Moves } from "./Moves.js"
import type { Reader } from "./Space.js"
import type { Successor } from "./Successor.js"

/** The fields of a system's state. */
const systemParts: ReadonlySet<keyof System<never, never>> = new Set(
  ["nodes", "network", "clients", "history", "used", "cut", "isStable", "last"] as const
)

const nodeFields = ["up", "state", "timers", "endOfBatch", "durable", "unfinished", "written", "deadlines"]

export class SystemStates<P extends Vocabulary, H> {
  private readonly tuples = new Tuples()
  private readonly isOrdered: boolean

  constructor(
    private readonly model: SystemModel<P, H>,
    private readonly moves: Moves<P, H>,
    private readonly next: Successor<P, H>
  ) {
    this.isOrdered = model.network.kind === "ordered"
  }

  decode(vector: Int32Array, length: number): System<P, H> {
    const { moves, next } = this
    const network: Array<Envelope<P["message"]>> = []
    for (let at = next.head; at < length; at++) {
      if (!this.isOrdered) network.push(moves.envelopes.values[vector[at]!]!)
      else {
        for (const envelope of next.channels.envelopesOf(vector[at]!)) {
          network.push(moves.envelopes.values[envelope]!)
        }
      }
    }
    const { cut, isStable, used } = next.conditions.values[vector[next.conditionsAt]!]!
    return {
      nodes: this.localsOf(vector),
      network,
      clients: moves.clients.map(({ locals }, client) => locals.values[vector[next.clientsAt + client]!]!),
      history: this.historyOf(vector),
      used,
      cut: this.model.partitions.cuts[cut],
      isStable,
      last: moves.envelopes.values[vector[next.lastAt]!]
    }
  }

  reader(reads: "history" | "nodes" | "system", of: string): Reader<System<P, H>> | undefined {
    const { historyAt } = this.next
    const declared = declaredOnly(systemParts, () => `property ${of} of ${this.model.name}`, this.moves.audit)
    const see = (part: object) => declared({ ...part }) as unknown as System<P, H> // reading a missing field throws
    switch (reads) {
      case "history":
        return {
          slots: [historyAt],
          key: (vector) => vector[historyAt]!,
          view: (vector) => see({ history: this.historyOf(vector) })
        }
      case "nodes": {
        const slots = Int32Array.from(this.moves.nodes.keys())
        return {
          slots: [...slots],
          key: (vector) => this.tuples.of(vector, slots),
          view: (vector) => see({ nodes: this.localsOf(vector) })
        }
      }
      case "system":
        return undefined
    }
  }

  /** Returns a guard against fields that a system, its lists and their members cannot have. */
  guard(place: string): (state: System<P, H>) => System<P, H> {
    const only = (what: string, fields: ReadonlyArray<string>) =>
      knownOnly<object>(what, fields, place, this.moves.audit)
    const members = new Map<string | symbol, (member: object) => object>([
      ["nodes", only("a node", nodeFields)],
      ["network", only("a message in flight", envelopeFields)],
      ["clients", only("a client", ["state", "asked", "open"])]
    ])
    return (state) => {
      // a list is wrapped once, so that its members keep their identity
      const lists = new Map<string | symbol, object>()
      return new Proxy(only("a system", [...systemParts])(state), {
        get: (system, name) => {
          const value: unknown = Reflect.get(system, name)
          if (name === "used") return only("used", Object.keys(state.used))(state.used)
          if (name === "last" && state.last !== undefined) return members.get("network")!(state.last)
          const member = members.get(name)
          if (member === undefined || !Array.isArray(value)) return value
          if (!lists.has(name)) lists.set(name, only(`the list ${String(name)}`, ["positions"])(value.map(member)))
          return lists.get(name)
        }
      }) as System<P, H>
    }
  }

  private historyOf(vector: Int32Array): H {
    return this.moves.stories.histories.values[vector[this.next.historyAt]!] as H
  }

  private localsOf(vector: Int32Array): System<P, H>["nodes"] {
    return this.moves.nodes.map((node, slot) => node.locals.values[vector[slot]!]!)
  }
}
