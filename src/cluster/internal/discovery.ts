/**
 * How nodes on PostgreSQL find each other. They have no list of peers, so each writes its address into a replicated
 * state machine. The shared log tells which nodes run, and the leader erases the addresses of the others.
 *
 * Every step repeats each second and is safe to repeat. A node whose address was erased by mistake writes it again.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import * as Codec from "../../network/Codec.js"
import type { NetworkJoinError } from "../../network/NetworkError.js"
import type { Addresses } from "../../services/consensus/internal/timelines/Guard.js"
import { addressesName } from "../../services/consensus/internal/timelines/LogGuard.js"
import { type ConsensusService, machine, type StartError } from "../../services/consensus/ReplicatedStateMachine.js"
import type { Foundation } from "./foundation.js"
import type { Membership } from "./membership.js"

const Address = Schema.Struct({ host: Schema.String, port: Schema.Number })
const Entry = Schema.Struct({ node: Schema.String, address: Address })

/** A command without an address erases the entry of its node. */
const addresses = machine(addressesName, {
  command: Schema.Struct({ node: Schema.String, address: Schema.NullOr(Address) }),
  result: Schema.Void,
  state: Schema.Array(Entry),
  initial: [] as ReadonlyArray<typeof Entry.Type>,
  apply: (entries, { address, node }) => [
    [...entries.filter((entry) => entry.node !== node), ...address === null ? [] : [{ node, address }]],
    undefined
  ]
})

const roundMillis = 1_000

/** The number of rounds after which the leader erases the address of a node that does not run. */
const eraseAfterRounds = 60

const otherNetwork = (node: string): string =>
  `synod: ${node} and this node cannot connect, because only one of them has SYNOD_NETWORK=postgres. ` +
  "Stop all nodes, and start them with the same value"

/** The node connects to nobody before `admitted` has ended. `refresh` updates the members, and reads the addresses. */
export const discover = (
  { network, plan }: Foundation,
  consensus: ConsensusService,
  membership: Membership,
  admitted: Effect.Effect<void>
): Effect.Effect<{ readonly refresh: Effect.Effect<Addresses, unknown> }, NetworkJoinError | StartError, Scope.Scope> =>
  Effect.gen(function*() {
    const self = NodeId.make(plan.id)
    const replica = yield* consensus.replicate(addresses)
    const codec = Codec.fromSchema(Schema.Boolean)
    const channel = "synod/addresses"
    const { directory } = yield* network.join({ node: self, channel, codec, admitted, receive: () => {} })
    let absences = new Map<string, number>()
    let reported: string | undefined
    const follow = Effect.tap(replica.status, ({ members }) => membership.set(members.map(({ node }) => node)))
    const round = Effect.gen(function*() {
      const { members, role } = yield* follow
      const running = members.map(({ node }) => node)
      if (directory === undefined) return // this network needs no addresses
      const entries = yield* replica.read((state) => state, { level: "stale" })
      const addressOf = (node: string) => entries.find((entry) => entry.node === node)?.address
      directory.list(new Map(running.filter((node) => node !== self).map((node) => [node, addressOf(node)])))
      directory.sweep(true)
      const stranger = entries.find(({ address, node }) =>
        node !== self && running.some((other) => other === node) && directory.isOfOtherKind?.(address)
      )?.node
      if (stranger !== undefined && stranger !== reported) yield* ObservedLog.warning(otherNetwork(stranger))
      reported = stranger
      const [own, known] = [directory.address, addressOf(self)]
      if (known?.host !== own.host || known.port !== own.port) yield* replica.propose({ node: self, address: own })
      const absent = entries.filter(({ node }) => !running.some((other) => other === node))
      absences = new Map(absent.map(({ node }) => [node, (absences.get(node) ?? 0) + 1]))
      for (const [node, rounds] of absences) {
        if (role === "leader" && rounds > eraseAfterRounds) yield* replica.propose({ node, address: null })
      }
    })
    const rounds = Microtask.forever(Effect.andThen(Effect.ignore(round), Effect.sleep(roundMillis)))
    yield* Microtask.forkScoped(Effect.interruptible(Effect.all([Effect.ignore(follow), admitted, rounds])))
    const published = replica.read((entries) =>
      entries.map(({ address, node }) => [NodeId.make(node), address] as const)
    )
    return { refresh: Effect.tap(published, follow) }
  })
