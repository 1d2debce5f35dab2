/**
 * A key-value store on a shared log, with its clients. The log is one of the nodes. What must always be true of the
 * nodes is checked after every step, and the observations of the clients at the end.
 *
 * @since 0.2.0
 */
import * as NodeIds from "../../../core/NodeId.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { imaging } from "../../../protocols/replication/Imaging.js"
import { isKeeper, together } from "../../../protocols/shared-log/Keeper.js"
import * as SharedLog from "../../../protocols/shared-log/SharedLog.js"
import type { Member, Parameters, Scenario } from "../../simulation/Scenario.js"
import type { Words } from "../checked/SharedLog.js"
import { bugs, log } from "../checked/SharedLog.js"
import { Monitor } from "../invariants/shared-log/Monitor.js"
import * as KeyValueClients from "./KeyValueClients.js"

/**
 * The parameters of the scenario, as they are stored on a tape.
 *
 * @since 0.2.0
 * @category models
 */
export interface Shape {
  /** The number of nodes besides the log. */
  readonly nodes: number
  readonly clients?: number
  readonly keys?: number
  /** The number of entries between two snapshots. Defaults to 24. */
  readonly snapshotEvery?: number
  /** The name of a planted bug. An unknown name causes a `RangeError`. */
  readonly bug?: string
}

/**
 * Returns the scenario `shared-log`.
 *
 * @since 0.2.0
 * @category constructors
 */
export const make = (options: Shape): Scenario<Words> => {
  const members = Array.from({ length: options.nodes }, (_, i) => NodeIds.make(`n${i + 1}`))
  const config = SharedLog.config({
    machine,
    log,
    beatInterval: 100,
    patience: 5,
    maxEntries: 4,
    maxSessions: 16,
    snapshotEvery: options.snapshotEvery ?? 24,
    rules: { ...SharedLog.published, ...(options.bug === undefined ? {} : planted(options.bug)) }
  })
  return {
    name: "shared-log",
    parameters: KeyValueClients.parametersOf(options, least),
    nodes: [...members, log],
    protocol: together(config, imaging(SharedLog.protocol(config), machine, 100), true),
    session: () => {
      const monitor = new Monitor(machine)
      return KeyValueClients.session<Words>({
        ...options,
        leads,
        taking: (all) => all.filter(({ id }) => id !== log),
        monitor: () => ({
          get violation() {
            return monitor.violation
          },
          check: (all: ReadonlyArray<Member<Words>>, changed: number, before: Member<Words>) => {
            const { id, state } = all[changed]!
            return state === undefined ? monitor.violation : monitor.changed(id, state, before.state?.applied)
          },
          sent: () => {},
          requested: (node, id, request) => monitor.requested(node, id, request),
          answered: (node, id, reply) => monitor.answered(node, id, reply)
        })
      })
    },
    leads,
    digest: (message) => "ticket" in message ? message.ticket.id * 31 + message._tag.length : message._tag.length
  }
}

const planted = (name: string) => {
  const found = Object.hasOwn(bugs, name) ? bugs[name] : undefined
  if (found === undefined) throw new RangeError(`no bug of shared logs is called ${JSON.stringify(name)}`)
  return found.rules
}

const leads = (state: Words["state"]): boolean => !isKeeper(state) && state.leader === state.self

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.2.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Words> | string => {
  const named = Object.keys(bugs).map((name) => ({ name }))
  return KeyValueClients.refusal("shared-log", given, least, named) ??
    make(given as unknown as Shape) // every parameter was checked
}

const least = { nodes: 1, clients: 0, keys: 1, snapshotEvery: 1 } as const
