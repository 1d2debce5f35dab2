/** Starts the services that talk to the other members directly: commit, mutual exclusion, detectors, sort and graphs. */
import * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import * as NodeId from "../../core/NodeId.js"
import { Network, type NetworkService } from "../../network/Network.js"
import { HaltListener } from "../../node/internal/HaltListener.js"
import type { ClusterNodeService, Health, Needs } from "../../services/internal/cluster-node/types.js"
import * as NodeDeclaration from "../../services/internal/replica/members/nodeDeclaration.js"
import { haltOf } from "../../services/internal/replica/status/obstacle.js"
import { type Foundation, refusal } from "./foundation.js"
import { configuredMembers, type Membership } from "./membership.js"

export const hostOn = (node: Foundation, membership: Membership): ClusterNodeService["host"] => (needs, start) =>
  Effect.gen(function*() {
    const { network, plan, services } = node
    const lack = plan.store._tag === "Postgres" ? lackOnPostgres(needs) : undefined
    if (lack !== undefined) return yield* refusal(lack)
    const hasList = needs.members !== "changing"
    const list = hasList ? configuredMembers(plan) : membership.present
    let halt: string | undefined
    const mustAgree = needs.members === "agreed" || needs.members === "fixed"
    const agreed = mustAgree ? yield* among(node, needs.name, list) : undefined
    const health = (): Health => ({
      isReady: halt === undefined,
      isLive: halt === undefined,
      problems: halt !== undefined
        ? [halt]
        : [...hasList ? differences(needs, list, membership.present) : [], ...agreed?.problems() ?? []]
    })
    return yield* services.attach(
      { name: needs.name, data: needs.needsDisk ? "own disk" : "none", members: { kind: needs.members, list } },
      // a node that is joining is not yet among the members that it knows
      start({ node: plan.id, nodes: [...new Set([...list, plan.id])], cluster: plan.cluster }).pipe(
        Effect.provideService(Network, agreed?.network ?? network),
        Effect.provideService(HaltListener, (reason) => {
          halt ??= haltOf(reason)
          if (halt !== undefined) agreed?.withdraw()
        })
      ),
      () => Effect.succeed({ health })
    )
  })

const lackOnPostgres = ({ members, name, needsDisk }: Needs): string | undefined => {
  const needed = [needsDisk ? "a lasting disk" : [], members === "changing" ? [] : "a fixed list of members"].flat()
  return needed.length === 0 ? undefined : `${name} needs ${needed.join(" and ")}, but nodes on PostgreSQL keep ` +
    "nothing and come and go. Run it on a cluster with SYNOD_PEERS, or use a service on the shared log: a state " +
    "machine, DistributedLock, durable actors, or TwoPhaseCommit.layerReplicated, whose participants there are " +
    "TransactionalStore.makeReplicated and PostgresParticipant without an owner"
}

const differences = (
  needs: Needs,
  list: ReadonlyArray<string>,
  members: ReadonlyArray<string>
): ReadonlyArray<string> => {
  if (JSON.stringify(list) === JSON.stringify(members)) return []
  const remedy = needs.members === "fixed"
    ? "stop all nodes, and move the journal of this service out of each data folder, since it records the former list"
    : "and restart the nodes one by one"
  return [
    `it works with ${list.join(", ")} from SYNOD_PEERS, but the members are now ${members.join(", ")}. ` +
    `Write these into SYNOD_PEERS, ${remedy}`
  ]
}

/**
 * Gives a service channels that only nodes with the same list of members share. With two lists, two nodes could each
 * get the consent of "all others" and hold one lock together. This way the service waits until the lists agree.
 */
const among = ({ network, plan }: Foundation, service: string, list: ReadonlyArray<NodeId.NodeId>) =>
  Effect.gen(function*() {
    const suffix = createHash("sha256").update(JSON.stringify(list)).digest().toString("hex", 0, 6)
    let isConnected: (other: NodeId.NodeId) => boolean = () => true
    const join: NetworkService["join"] = (options) =>
      Effect.tap(
        network.join({ ...options, channel: `${options.channel ?? "main"} ${suffix}` }),
        (endpoint) => Effect.sync(() => void (isConnected = (other) => endpoint.reachable(other)))
      )
    // the nodes also declare their lists, so that each can say whom it waits for
    const { areSame, declaredIn, listIn, withList } = NodeDeclaration
    const declarations = yield* NodeDeclaration.make(network, NodeId.make(plan.id))
    const declare = (members: typeof list | undefined) =>
      declarations.update(({ serviceMembers }) => ({ serviceMembers: withList(serviceMembers, service, members) }))
    const listOf = (other: NodeId.NodeId) => listIn(declaredIn(declarations.of(other))?.serviceMembers, service)
    const withdraw = () => declare(undefined)
    yield* Effect.acquireRelease(Effect.sync(() => declare(list)), () => Effect.sync(withdraw))
    const problems = (): ReadonlyArray<string> => {
      const others = list.filter((other) => other !== plan.id)
      const absent = others.filter((other) => !areSame(listOf(other), list))
      const silent = others.filter((other) => !absent.includes(other) && !isConnected(other))
      return [
        absent.length > 0 && `it does not run at ${absent.join(", ")}, or SYNOD_PEERS there is not ${list.join(", ")}`,
        silent.length > 0 && `it cannot reach ${silent.join(", ")}`
      ].filter((problem) => problem !== false)
    }
    return { network: { ...network, join }, problems, withdraw }
  })
