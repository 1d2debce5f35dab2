/**
 * Simulated users of the lock machine. They request one or several names, acquire locks again, request more while they
 * hold some, abandon requests, and die. Keepers end the sessions of dead users.
 *
 * Leases are simulated without time: a keeper ends a session only after its owner has died. The model `lock-lease`
 * checks the expiry of leases.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Answer, Command, Grant, Result, State } from "../../../protocols/lock/index.js"
import { exclusive, grantsOf, tokenOf } from "../../../protocols/lock/index.js"
import type { Answered, Asked as AskedOfNode, Request } from "../../../protocols/replication/Types.js"
import type { Recorder } from "../../consistency/History.js"
import type { LockInput } from "../../consistency/Locks.js"
import type { Value } from "../../consistency/Specification.js"
import type { Client, ClientApi } from "../../simulation/Scenario.js"

/**
 * The vocabulary that an algorithm for the locks shares with their users.
 *
 * @since 0.1.0
 * @category models
 */
export interface Replicated extends Vocabulary {
  readonly state: { readonly machine: State }
  readonly request: AskedOfNode<Command>
  readonly reply: Answered<Result>
}

/**
 * The observations of all users of a run.
 *
 * @since 0.1.0
 * @category models
 */
export interface Seen {
  readonly recorder: Recorder<LockInput, Value>
  /** The users that certainly hold a lock, by name. */
  readonly inside: Map<string, string>
  /** The sessions of dead users. */
  readonly former: Array<number>
  /** The number of grants of each user. */
  readonly entries: Array<number>
  violation: { readonly property: string; readonly detail: string } | undefined
}

/**
 * Proposes one command after the other, as the service does. It repeats each until it is answered, at any node and
 * under any session of the log.
 */
abstract class Caller implements Client<Replicated> {
  /** The session of the log. The lock machine has its own sessions. */
  private logSession: number | undefined
  private sequence = 0
  private wish: Command | "look" | undefined
  private node: NodeId

  constructor(protected readonly api: ClientApi<Replicated>) {
    this.node = api.nodes[api.choose(api.nodes.length, "node")]!
  }

  /** Returns the next request, which can be a read of the state, or `undefined` to wait. */
  protected abstract next(): Command | "look" | undefined
  protected abstract answered(answer: Answer): void
  /** Receives the result of a linearizable read. */
  protected abstract saw(state: State): void

  onWake(): void {
    if (this.wish === undefined) {
      this.wish = this.next()
      if (this.wish === undefined) return this.api.sleep(20 + this.api.choose(40, "rest"))
      if (this.wish !== "look") this.sequence++
    }
    this.api.ask(this.node, this.request(this.wish), 400)
  }

  private request(wish: Command | "look"): Request<Command> {
    const { logSession: session, sequence } = this
    if (wish === "look") return { _tag: "Read" }
    return session === undefined
      ? { _tag: "OpenSession" }
      : { _tag: "Propose", session, sequence, lowest: sequence, command: wish }
  }

  onReply(reply: Replicated["reply"] | undefined, state: Replicated["state"] | undefined): void {
    const { api } = this
    switch (reply?._tag) {
      case "SessionOpened":
        this.logSession = reply.session
        this.sequence = 1
        return api.sleep(1)
      case "Applied":
        this.wish = undefined
        this.answered(reply.result.answer)
        return api.sleep(1 + api.choose(20, "think"))
      case "Readable":
        this.wish = undefined
        if (state !== undefined) this.saw(state.machine)
        return api.sleep(1 + api.choose(20, "think"))
      case "SessionExpired":
      case "SessionSuperseded": // the command may have been executed; the machine recognizes a repetition
        this.logSession = undefined
        break
      case "NotLeader":
        this.node = reply.leader ?? this.node
        break
      // the command may still be executed; like the service at a deadline, the client repeats it as a new command of
      // the log
      default:
        if (this.logSession !== undefined && api.choose(3, "anew") === 2) this.sequence++
    }
    if (reply?._tag !== "NotLeader" || api.choose(2, "follow") === 1) {
      this.node = api.nodes[api.choose(api.nodes.length, "node")]!
    }
    api.sleep(10 + api.choose(90, "backoff"))
  }
}

interface Asked {
  readonly seq: number
  readonly names: ReadonlyArray<string>
}

/**
 * A user of locks.
 *
 * @since 0.1.0
 * @category models
 */
export class User extends Caller {
  private session: number | undefined
  /** The process in the history. A user that died continues as a new one. */
  private life = 0
  private seq = 0
  /** The granted locks, the newest last. */
  private held: ReadonlyArray<Asked> = []
  private asked: Asked | undefined
  /** The number of checks before the user abandons a request. */
  private patience = 0
  /** Whether the user only releases locks until it holds none. */
  private isLeaving = false

  constructor(
    api: ClientApi<Replicated>,
    private readonly index: number,
    private readonly names: ReadonlyArray<string>,
    private readonly seen: Seen
  ) {
    super(api)
    seen.entries[index] = 0
  }

  private get holder(): string {
    return `${this.index}.${this.life}`
  }

  private about(seq: number) {
    return { session: this.session!, holder: this.holder, seq }
  }

  private depthOf(name: string): number {
    return this.held.filter(({ names }) => names.includes(name)).length
  }

  protected next(): Command | "look" | undefined {
    const { api, asked, held } = this
    const isDying = api.choose(60, "death") === 59 && this.names.every((name) => this.depthOf(name) < 2)
    if (isDying && (asked !== undefined || held.length > 0)) this.die()
    if (this.session === undefined) {
      return api.isClosing() ? undefined : { _tag: "Open", node: this.holder, lease: 1_000 }
    }
    if (asked !== undefined) {
      return this.patience-- > 0 ? "look" : { _tag: "Cancel", ...this.about(asked.seq), floor: asked.seq + 1 }
    }
    if (held.length > 0 && (this.isLeaving || api.isClosing() || api.choose(3, "inside") === 0)) return this.leave()
    return held.length === 0 && (api.isClosing() || api.choose(3, "outside") > 0) ? undefined : this.ask()
  }

  /** Requests locks that the user already holds, or new ones. */
  private ask(): Command {
    const { api, held } = this
    const others = this.names.filter((name) => this.depthOf(name) === 0)
    const isAgain = held.length > 0 && (others.length === 0 || api.choose(2, "again") === 0)
    const first = isAgain ? held.at(-1)!.names[0]! : others[api.choose(others.length, "name")]!
    const second = isAgain || api.choose(3, "second") < 2 ? undefined : others.find((name) => name !== first)
    const names = second === undefined ? [first] : [first, second]
    const seq = ++this.seq
    this.asked = { seq, names }
    this.patience = 1 + api.choose(100, "patience")
    for (const key of names) this.invoke("Acquire", key)
    const isTry = api.choose(4, "try") === 3
    return { _tag: "Acquire", ...this.about(seq), floor: seq, names, mode: exclusive, isTry, maxHolds: 3 }
  }

  private leave(): Command {
    const { names, seq } = this.held.at(-1)!
    this.isLeaving = true
    for (const name of names) {
      this.invoke("Release", name)
      if (this.depthOf(name) === 1) this.seen.inside.delete(name)
    }
    return { _tag: "Release", ...this.about(seq), floor: this.seq + 1 }
  }

  private invoke(_tag: LockInput["_tag"], key: string): void {
    this.seen.recorder.invoke(`${this.holder} ${key}`, { _tag, key, holder: this.holder })
  }

  protected answered(answer: Answer): void {
    const { recorder } = this.seen
    const about = (names: ReadonlyArray<string>) => names.map((name) => `${this.holder} ${name}`)
    switch (answer._tag) {
      case "Opened":
        this.session = answer.session
        return
      case "Granted":
        return this.enter(answer.grants)
      case "Queued":
        return
      case "Released":
        for (const process of about(this.held.at(-1)!.names)) recorder.ok(process, true)
        this.held = this.held.slice(0, -1)
        this.isLeaving = this.held.length > 0
        return
      case "Busy":
      case "Deadlock":
      case "HoldLimit":
      case "Cancelled":
        for (const process of about(this.asked!.names)) recorder.fail(process)
        this.asked = undefined
        this.isLeaving = this.held.length > 0
        return
      default:
        this.seen.violation ??= {
          property: "AnswersFit",
          detail: `${this.holder} received the unexpected answer ${answer._tag}`
        }
    }
  }

  protected saw(state: State): void {
    const { asked } = this
    const grants = asked === undefined ? undefined : grantsOf(state, this.about(asked.seq), asked.seq)
    if (grants !== undefined) this.enter(grants)
  }

  private enter(grants: ReadonlyArray<Grant>): void {
    const { holder, seen } = this
    for (const grant of grants) {
      const other = seen.inside.get(grant.name) ?? holder
      if (other !== holder) {
        seen.violation ??= { property: "Exclusion", detail: `${other} and ${holder} are inside ${grant.name}` }
      }
      seen.inside.set(grant.name, holder)
      seen.recorder.ok(`${holder} ${grant.name}`, Number(tokenOf(grant)))
    }
    seen.entries[this.index]!++
    this.held = [...this.held, this.asked!]
    this.asked = undefined
  }

  /** The user dies. It keeps its locks until its session is ended. */
  private die(): void {
    const { recorder } = this.seen
    for (const name of this.asked?.names ?? []) recorder.info(`${this.holder} ${name}`)
    for (const name of this.held.flatMap(({ names }) => names)) {
      this.invoke("Release", name)
      recorder.info(`${this.holder} ${name}`)
      this.seen.inside.delete(name)
    }
    this.seen.former.push(this.session!)
    this.session = undefined
    this.asked = undefined
    this.held = []
    this.isLeaving = false
    this.life++
  }
}

/**
 * A keeper, which ends the sessions of dead users. It acts under an epoch that another keeper can take over.
 *
 * @since 0.1.0
 * @category models
 */
export class Keeper extends Caller {
  private epoch: number | undefined
  private hasProposed = false
  /** The users that were dead before the read. Sessions that were opened later may be missing in the result. */
  private known: ReadonlyArray<number> = []

  constructor(api: ClientApi<Replicated>, private readonly seen: Seen) {
    super(api)
  }

  protected next(): Command | "look" | undefined {
    const [session] = this.seen.former
    if (session === undefined) return undefined
    if (this.hasProposed) {
      this.known = [...this.seen.former]
      return "look"
    }
    return this.epoch === undefined
      ? { _tag: "Keep", node: "keeper" }
      : { _tag: "Expire", session, epoch: this.epoch }
  }

  protected answered(answer: Answer): void {
    if (answer._tag === "Keeping") this.epoch = answer.epoch
    else this.hasProposed = true
  }

  /** Checks whether its command took effect. */
  protected saw({ sessions }: State): void {
    const { former } = this.seen
    this.hasProposed = false
    const ended = this.known.filter((session) => !sessions.has(String(session)))
    if (ended.length === 0) this.epoch = undefined
    former.splice(0, former.length, ...former.filter((session) => !ended.includes(session)))
  }
}
