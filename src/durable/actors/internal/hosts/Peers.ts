/**
 * The hosts as one node sees them: where they are, which of them it reaches, and whether it serves beside them.
 *
 * ```
 * new --connected with all that serve--> serving <--the rule of `Cuts` for some rounds, or `Sickness`--> withdrawn
 * ```
 * A host that must stand by, or that shuts down, stays new or becomes new again. So it has no say in the rule of `Cuts`, at any version.
 * All waits count the rounds of heartbeats. So a pause of this node or of the store is held against nobody.
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Endpoint } from "../../../../network/Network.js"
import type { Write } from "../../../../protocols/durable-actors/Rows.js"
import { nodeOf, type State } from "../../../../protocols/durable-actors/Types.js"
import { areCut, shouldServe } from "../../../../protocols/placement/Cuts.js"
import { bytesOf } from "../stores/arguments.js"
import { channel as channelOfStore } from "../stores/messages.js"
import { corrections, type Host, notesOf } from "./notes.js"
import { Sickness } from "./Sickness.js"
import { Standby } from "./Standby.js"
import type { Dependencies } from "./StoreLink.js"

type V = Uint8Array

/** A host is cut off after this many of its heartbeats without a connection. A dead host has none. */
const cutAfterRounds = 3

/** In this time the reports of all hosts about one fault arrive. */
const withdrawAfterRounds = 4

/** The wait for a return doubles with each withdrawal. It starts again when the host has served for twice the maximum. */
const minReturnRounds = 5
const maxReturnRounds = 120

export class Peers {
  endpoint: Endpoint<never> | undefined = undefined
  /** Whether this node takes partitions. */
  isServing: boolean
  /** The other hosts in the last view. */
  others: ReadonlyArray<Host> = []
  readonly sickness = new Sickness()
  readonly standby: Standby
  private rank = 0
  /** For each other host, its last heartbeat, and the number of those without a connection. */
  private watched = new Map<string, { readonly beat: number; readonly misses: number }>()
  /** The rounds for which the rule has asked for a change, and those since the last change. */
  private dueRounds = 0
  private steadyRounds = 0
  private withdrawals = 0
  /** A host that shuts down withdraws only once. Hosts that stop together would otherwise withdraw and return in turns. */
  private inShutdown: "no" | "withdrawn" | "returned" = "no"

  constructor(private readonly env: Dependencies, readonly isHost: boolean) {
    this.isServing = isHost && env.store.isExclusive === true
    this.standby = new Standby(env.releases)
  }

  isConnected(node: NodeId): boolean {
    const { endpoint } = this
    return endpoint?.reachable(node) === true && endpoint.isReachedBy?.(node) !== false
  }

  /** Whether this node serves, or is connected with a host that does. */
  get isServed(): boolean {
    return this.isServing || this.others.some(({ id, isServing }) => isServing && this.isConnected(nodeOf(id)))
  }

  /** The hosts that run, and have had no connection with this node for a while. */
  get cuts(): ReadonlyArray<Host> {
    return this.others.filter(({ id }) => this.watched.get(id)!.misses >= cutAfterRounds)
  }

  /** The hosts that serve, and have no connection with this node now. */
  private get missing(): ReadonlyArray<Host> {
    return this.others.filter(({ id, isServing }) => isServing && !this.isConnected(nodeOf(id)))
  }

  /** Returns a host that can pass messages on to one that is cut off. Only a host with a rank is known to do so. */
  relayTo(node: NodeId): NodeId | undefined {
    const target = this.cuts.find(({ id }) => nodeOf(id) === node)
    const relay = target &&
      this.others.find((host) => host.rank > 0 && this.isConnected(nodeOf(host.id)) && !areCut(host, target))
    return relay && nodeOf(relay.id)
  }

  /** Follows the members after the round of `state`. Returns whether the role of this host has changed. */
  observe({ id, isBeat, phase }: State<V>): boolean {
    const { env: { membership, store, tasks }, isServing } = this
    if (store.isExclusive === true) return false
    this.others = membership.others
    this.watched = new Map(this.others.map((host) => [host.id, this.watch(host, isBeat)]))
    if (this.env.timelines.rules.keepsApart) return false
    const directory = this.endpoint?.directory
    directory?.list(new Map(this.others.map((host) => [nodeOf(host.id), host.address])))
    // a caller without a replica also uses the channel of the store, and has a new name at each start
    if (isBeat) directory?.sweep(false, [channelOfStore])
    if (this.isHost && phase === "member" && !this.withdrawsForShutdown() && this.mayServe(id)) this.decide(id, isBeat)
    if (this.cuts.length > 0) tasks.warn(`cuts ${this.isServing}`, this.problem!)
    return this.isServing !== isServing
  }

  private watch({ beat, id }: Host, isBeat: boolean) {
    const last = this.watched.get(id)
    if (last === undefined || this.isConnected(nodeOf(id))) return { beat, misses: 0 }
    return isBeat && beat !== last.beat ? { beat, misses: last.misses + 1 } : last
  }

  /** True if a shutdown has begun or ended, and this host may have to change its role. */
  get isRoleDue(): boolean {
    return this.isHost && this.others.length > 0 && this.env.shutdown.hasBegun === (this.inShutdown === "no")
  }

  /** A host that shuts down leaves its actors to the others, for as long as one of them serves. */
  private withdrawsForShutdown(): boolean {
    const { env: { shutdown }, inShutdown } = this
    const withdraws = shutdown.hasBegun && inShutdown !== "returned" && this.others.some((host) => host.isServing)
    this.inShutdown = withdraws ? "withdrawn" : shutdown.hasBegun && inShutdown !== "no" ? "returned" : "no"
    if (withdraws) {
      this.isServing = false
      this.rank = 0
    }
    if (withdraws !== (inShutdown === "withdrawn")) shutdown.setWithdrawn(withdraws)
    return withdraws
  }

  /** Applies the rule of `Standby`, which comes before all others. */
  private mayServe(id: string): boolean {
    const { env: { tasks }, standby } = this
    const hasStoodBy = standby.cause !== undefined
    const isAllowed = standby.allows(id, this.isServing, this.others)
    if (standby.cause !== undefined && !hasStoodBy) {
      this.isServing = false
      this.rank = 0
      tasks.log(standby.cause)
    }
    if (isAllowed && hasStoodBy) tasks.log("this host no longer stands by")
    return isAllowed
  }

  private decide(id: string, isBeat: boolean): void {
    const { isServing, others, rank, sickness } = this
    if (rank === 0 && others.some((host) => host.isServing && this.env.timelines.awaits(nodeOf(host.id)))) return
    if (rank === 0 ? this.missing.length === 0 : !isServing && !others.some((host) => host.isServing)) {
      return this.change()
    }
    if (rank === 0 || !isBeat) return
    if (++this.steadyRounds > 2 * maxReturnRounds && isServing) this.withdrawals = 0
    // if the requests of all hosts fail, the fault is in the store, and moving the actors would only interrupt their jobs
    if (isServing && sickness.isDue && others.some((host) => host.isServing && !host.isFailing)) {
      sickness.withdraw(this.env.reads.lastFailure.text)
      this.change()
      return this.env.tasks.log(this.problem!)
    }
    const self = { id, isServing, rank, cuts: this.cuts.map((host) => host.id) }
    this.dueRounds = shouldServe(self, [self, ...others]) === isServing ? 0 : this.dueRounds + 1
    const returnRounds = sickness.cause === undefined
      ? Math.min(minReturnRounds * 2 ** (this.withdrawals - 1), maxReturnRounds)
      : sickness.restRounds
    if (this.dueRounds >= (isServing ? withdrawAfterRounds : returnRounds)) this.change()
  }

  private change(): void {
    if (this.isServing) this.withdrawals++
    else if (this.rank > 0) this.env.tasks.log("this host had withdrawn, and takes actors again")
    else this.rank = 1 + Math.max(0, ...this.others.map(({ rank }) => rank))
    this.isServing = !this.isServing
    if (this.isServing) this.sickness.cause = undefined
    this.dueRounds = this.steadyRounds = 0
  }

  /** Returns what this node adds to the writes of a round. What does not fit follows in later rounds. */
  writes({ id, phase }: State<V>, ofRound: ReadonlyArray<Write<V>>): ReadonlyArray<Write<V>> {
    const { env: { membership, store }, others, rank, sickness: { isFailing } } = this
    if (!this.isHost || phase === "left") return []
    const address = this.endpoint?.directory?.address
    const isListed = store.isExclusive !== true && ofRound.some(({ value }) => value !== undefined)
    const cuts = this.cuts.map((host) => host.id)
    const own = isListed
      ? notesOf(id, phase === "leaving" ? { address } : { address, cuts, isFailing, rank })
      : new Map()
    let room = store.maxCommitBytes / 8
    return corrections(membership.notes, own, others).filter((write) => (room -= bytesOf([write])) >= 0)
  }

  /** Why this host takes no actors, or whom this node cannot reach. */
  get problem(): string | undefined {
    const { cuts, isHost, isServing, missing, rank, sickness: { cause }, standby } = this
    if (this.env.timelines.rules.problem !== undefined) return this.env.timelines.rules.problem
    if (this.inShutdown === "withdrawn") return "the node is stopping"
    if (isServing || !isHost || standby.cause !== undefined) {
      return cuts.length === 0 ? standby.cause : `this node has ${this.lackOf(cuts)}`
    }
    const role = rank === 0 ? "this host takes no actors yet" : "this host has withdrawn, and takes no actors"
    if (cause !== undefined) {
      return `${role}: its commits or reads kept failing, although its heartbeats reached the store. It tries again later. ` +
        `The last error: ${cause}`
    }
    return `${role}: it ${
      missing.length > 0 ? `has ${this.lackOf(missing)}` : "waits until its connections are stable"
    }`
  }

  /** Describes the connections that are missing, and what a person can check. */
  lackOf(hosts: ReadonlyArray<Host>): string {
    const { endpoint } = this
    const directory = endpoint?.directory
    const isOfOtherKind = hosts.some(({ address }) => address !== undefined && directory?.isOfOtherKind?.(address))
    const showsAddresses = directory?.hasAddresses !== false && !isOfOtherKind
    const at = (address: Host["address"]) => address && showsAddresses ? ` at ${address.host} port ${address.port}` : ""
    const names = hosts.slice(0, 5).map(({ address, id }) =>
      endpoint?.reachable(nodeOf(id)) === true
        ? `from ${nodeOf(id)} to this node${at(endpoint.directory?.address)}`
        : `to ${nodeOf(id)}${at(address)}`
    )
    const advice = isOfOtherKind
      ? "Only some of the nodes have SYNOD_NETWORK=postgres. Stop all nodes, and start them with the same value"
      : this.adviceFor(hosts)
    return `no connection ${names.join(", ")}${hosts.length > 5 ? ` and ${hosts.length - 5} more` : ""}. ${advice}`
  }

  private adviceFor(hosts: ReadonlyArray<Host>): string {
    const { endpoint } = this
    if (hosts.some(({ id }) => endpoint?.hasAddress?.(nodeOf(id)) === false)) {
      return "Give all networks the option meetsStrangers, or list each node in their peers"
    }
    if (endpoint?.directory?.hasAddresses === false) {
      return "Check that all nodes have the same cluster name and secret, and that none connects through a pooler of transactions"
    }
    const check =
      "Check the addresses and the firewall, and that all nodes have the same cluster name, secret and TLS authority"
    const isOnPostgres = this.env.store.timelineOf !== undefined
    return isOnPostgres
      ? `${check}. If instances cannot reach each other, as on Heroku or Cloud Run, give all of them SYNOD_NETWORK=postgres`
      : check
  }
}
