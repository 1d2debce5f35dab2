/**
 * Runs the rules of `rivalry.ts` at a node: it feeds them what the peers declare, declares and stores the result, and
 * holds the calls of all machines while they say so.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { acceptedTokens } from "../../node/internal/identity/policy.js"
import type { Listing } from "../../services/consensus/internal/replica/members/machines.js"
import * as NodeDeclaration from "../../services/consensus/internal/replica/members/nodeDeclaration.js"
import { RivalNotice, type Rivalry } from "../../services/consensus/internal/replica/status/rivalNotice.js"
import type { OpenError } from "../../storage/StorageError.js"
import { listedIn } from "./consensus.js"
import type { Foundation } from "./foundation.js"
import { mayHaveJournal, rivalsJournal } from "./journals.js"
import * as Notes from "./notes.js"
import { untilListed } from "./removalGuard.js"
import { advance, type Peer, problemOf } from "./rivalry.js"
import type { InvalidSettings } from "./settings/settings.js"

/** The tokens that an operator has given to this node. Simulated nodes share a process, so each is given its own. */
export const Tokens = Context.Reference("synod/internal/Tokens", {
  defaultValue: (): () => ReadonlyArray<string> => acceptedTokens
})

const ifUnreadable = `this release cannot read journal-${rivalsJournal}, which lists the peers that have other data ` +
  "under the name of this cluster. Run the release that wrote it"

/** The number of looks within `lostAfter`. A peer that runs has connected by then. */
const looksUntilLost = 5

class Watch implements Rivalry {
  private readonly self: NodeId.NodeId
  private readonly listed: ReadonlyArray<NodeId.NodeId>
  /** The nodes of the settings, and the members. */
  private peers: ReadonlyArray<NodeId.NodeId>
  /** What the last look was based on. `undefined` if a replica was starting, which no declaration would show to end. */
  private basis: ReadonlyArray<unknown> | undefined
  private found: string | undefined
  private declared = ""
  writer: Notes.Writer | undefined
  /** The number of periodic looks since the start. */
  rounds = 0

  constructor(
    { plan }: Foundation,
    private readonly machines: NonNullable<Listing["machines"]>,
    private readonly declarations: NodeDeclaration.NodeDeclarations,
    private readonly tokens: ReadonlyArray<string>,
    public meetings: ReadonlyArray<NodeDeclaration.Meeting>
  ) {
    this.self = NodeId.make(plan.id)
    this.peers = this.listed = listedIn(plan).filter((node) => node !== plan.id).map((node) => NodeId.make(node))
  }

  readonly problem = (): string | undefined => this.found

  /** Each call passes here, so the rules run only if a declaration, a connection or a machine has changed. */
  readonly check = (): string | undefined => {
    const [before, present] = [this.basis, this.presentBasis()]
    if (before?.length !== present.length || present.some((part, i) => part !== before[i])) this.look()
    return this.found
  }

  private presentBasis(): ReadonlyArray<unknown> {
    const { declarations, machines, peers, self } = this
    const basis: Array<unknown> = []
    for (const node of peers) basis.push(declarations.isHeard(node) ? declarations.of(node) : undefined)
    for (const name of machines.keys()) basis.push(declarations.historyOf(self, name))
    return basis
  }

  look(): void {
    const { declarations, self, tokens } = this
    const statuses = Array.from(this.machines, ([machine, { status }]) => ({ ...Effect.runSync(status), machine }))
    // such a replica lists the nodes of its options as members
    const standings = statuses.filter(({ role }) => role !== "restarting" && role !== "stopped").map((status) => ({
      machine: status.machine,
      members: status.members.map(({ node }) => node),
      hasLeader: status.leader !== undefined
    }))
    this.peers = [...new Set([...this.listed, ...standings.flatMap(({ members }) => members)])]
      .filter((node) => node !== self)
    const peers = this.peers.filter(declarations.isHeard).map((node): Peer => ({
      node,
      historyOf: (machine) => declarations.historyOf(node, machine),
      rivals: NodeDeclaration.declaredIn(declarations.of(node))?.rivals
    }))
    const historyOf = (machine: string) => declarations.historyOf(self, machine)
    const before = this.meetings
    const isStarting = this.rounds <= looksUntilLost
    const meetings = this.meetings = advance(before, { self, historyOf, standings, peers, tokens, isStarting })
    this.found = problemOf(meetings, peers)
    this.basis = statuses.some(({ role }) => role === "restarting") ? undefined : this.presentBasis()
    if (before.length + meetings.length > 0) this.writer?.request()
    const rivals = { peers: this.listed, standings, meetings }
    // an update decodes the whole declaration, which an idle node should not do at each look
    const text = JSON.stringify(rivals)
    if (text !== this.declared) declarations.update((own) => ({ rivals, ...untilListed(own) }))
    this.declared = text
  }
}

/** Returns the algorithm, whose machines serve only while the node has no rival. */
export const guardAgainstRivals = (
  node: Foundation,
  consensus: Listing
): Effect.Effect<Listing, InvalidSettings | OpenError, Scope.Scope> =>
  Effect.gen(function*() {
    const { lostAfter, network, plan, services, storage } = node
    if (consensus.machines === undefined) return consensus // all members of PBFT begin together, and never change
    const stored = (yield* mayHaveJournal(plan, storage, rivalsJournal))
      ? yield* Notes.load(node, rivalsJournal, Schema.Array(NodeDeclaration.Meeting), ifUnreadable)
      : undefined
    // a start without peers must not be a way around the decision
    if (plan.store._tag === "Single" && stored === undefined) return consensus
    const declarations = yield* NodeDeclaration.make(network, NodeId.make(plan.id))
    const watch = new Watch(node, consensus.machines, declarations, (yield* Tokens)(), stored ?? [])
    const writer = watch.writer = yield* Notes.writerOf(node, rivalsJournal, () => watch.meetings)
    services.rivalry = watch.problem
    let logged: { readonly problem?: string | undefined; readonly failure?: string | undefined } = {}
    const round = Effect.gen(function*() {
      watch.rounds++
      watch.look()
      const [before, problem, failure] = [logged, watch.problem(), writer.failure()]
      logged = { problem, failure }
      if (problem !== before.problem) {
        yield* problem === undefined
          ? Effect.logInfo(
            `synod: ${plan.id} serves again: the other cluster of the same name has given up its data, or an operator ` +
              "has chosen the data of this one"
          )
          : ObservedLog.error(`synod: ${plan.id}: ${problem}`)
      }
      const unrecorded = failure && `${plan.id} cannot record in its folder which peers belong to another cluster of ` +
          `the same name, and keeps trying: ${failure}`
      services.problems.set("rivals", unrecorded)
      if (failure !== undefined && failure !== before.failure) yield* ObservedLog.warning(`synod: ${unrecorded}`)
    })
    yield* round
    yield* Microtask.forkScoped(
      Effect.interruptible(Microtask.forever(Effect.delay(round, lostAfter / looksUntilLost)))
    )
    return {
      ...consensus,
      replicate: (machine) =>
        Effect.tap(
          Effect.provideService(consensus.replicate(machine), RivalNotice, watch),
          () => Effect.sync(() => watch.look())
        )
    }
  })
