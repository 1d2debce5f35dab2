/** A gateway's exchange with the owner of one actor. Each poll carries its own group, and brings those of the other gateways. */
import * as Effect from "effect/Effect"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import { exchange, type Target } from "../../../actors/internal/calls/calls.js"
import { keyOf } from "../../../actors/internal/presence/Crowd.js"
import { pollMillis } from "../../../actors/internal/presence/Roster.js"
import * as records from "../../../actors/internal/rows/records.js"
import type { Failure } from "../server/types.js"

/** A group that no owner has confirmed for this long is forgotten. */
const keptMillis = 30_000

/** The pause after a poll has failed, unless the owner is overloaded. */
const pauseMillis = 200

const unreachable: Failure = {
  _tag: "Refused",
  reason: "Unreachable",
  detail: "the list has only the clients of one gateway, because the host of the actor does not answer"
}

/** What all rooms of a gateway share. Serials grow across them, so a room that opens again continues its group. */
export interface Sender {
  readonly name: string
  serial: number
}

interface Group {
  readonly serial: number
  readonly entries: ReadonlyArray<readonly [string, records.PresenceEntry]>
  confirmedAt: number
}

type Answer = Extract<records.Outcome, { readonly _tag: "Groups" }>

export class Others {
  readonly groups = new Map<string, Group>()
  /** False until it has heard of all groups, or has given that up. */
  isComplete = false
  /** Why it has no groups. */
  problem: Failure | undefined = undefined
  answeredAt: number
  /** By their numbers. A renewal does not abandon the poll before it, or steady changes would discard every answer. */
  private readonly polls = new Map<number, AnyFiber | undefined>()
  private sent = 0
  private applied = 0
  private isPausing = false
  private own: { readonly serial: number; readonly entries: ReadonlyArray<records.PresenceEntry> } | undefined

  /** `onNews` gets the keys of the entries that the owner has refused. */
  constructor(
    private readonly target: Target,
    private readonly sender: Sender,
    private readonly onNews: (refused: ReadonlyArray<string>) => void
  ) {
    this.answeredAt = target.node.env.tasks.now()
  }

  /** Polls, unless a poll with these entries is waiting. */
  publish(entries: ReadonlyArray<records.PresenceEntry>): void {
    const { own, polls, target: { node: { env: { settings, tasks } } } } = this
    const isSame = own?.entries.length === entries.length && entries.every((entry, i) => entry === own.entries[i])
    if (this.isPausing || polls.size >= 2 || (isSame && polls.has(this.sent))) return
    if (!isSame) this.own = { serial: ++this.sender.serial, entries }

    const number = ++this.sent
    const known = Array.from(this.groups, ([name, { serial }]) => [name, serial] as const)
    const poll = Effect.matchEffect(this.ask(known, pollMillis + 3 * settings.lostAfter), {
      onSuccess: (answer) => Effect.succeed(this.apply(number, answer as Answer)), // such a poll has no other outcome
      onFailure: ({ reason }) => Effect.as(this.pause(reason), [])
    })
    polls.set(number, undefined)
    const fiber = tasks.run(poll, (exit) => {
      if (polls.delete(number)) this.onNews(exit._tag === "Success" ? exit.value : [])
    })
    if (polls.has(number)) polls.set(number, fiber)
  }

  /** Stops polling, and empties the group. If the owner misses that, the group expires. */
  leave(): void {
    const fibers = [...this.polls.values()]
    this.polls.clear()
    for (const fiber of fibers) if (fiber !== undefined) interrupt(fiber)
    this.isPausing = false
    if (this.own !== undefined) {
      this.own = { serial: ++this.sender.serial, entries: [] }
      this.target.node.env.tasks.run(this.ask(undefined, pollMillis))
    }
    this.own = undefined
  }

  expire(now: number): void {
    for (const [name, { confirmedAt }] of this.groups) if (now - confirmedAt >= keptMillis) this.groups.delete(name)
    if (now - this.answeredAt < keptMillis) return
    this.groups.clear()
    this.problem = unreachable
    this.isComplete = true
  }

  private ask(known: records.BodyOf<"Presence">["known"], timeout: number) {
    const { own, sender, target, target: { id, partition, type } } = this
    const body = records.body.encode({ _tag: "Presence", type: type.name, id, group: sender.name, ...own!, known })
    return exchange(target, "ask", { partition, body, timeout })
  }

  /** A new owner may not have heard of a group yet, so only a settled one can say that it has gone. */
  private apply(number: number, { groups: named, isSettled, refused }: Answer): ReadonlyArray<string> {
    if (number < this.applied) return []
    const { groups } = this
    const now = this.target.node.env.tasks.now()
    this.applied = number
    this.answeredAt = now
    this.problem = undefined
    this.isComplete ||= isSettled

    for (const { entries, name, serial } of named) {
      const group = groups.get(name)
      if (entries !== undefined && serial > (group?.serial ?? -1)) {
        groups.set(name, { serial, entries: entries.map((entry) => [keyOf(entry), entry]), confirmedAt: now })
      } else if (group !== undefined) group.confirmedAt = now
    }
    const names = new Set(named.map(({ name }) => name))
    if (isSettled) { for (const name of groups.keys()) if (!names.has(name)) groups.delete(name) }
    return refused
  }

  private pause(reason: string): Effect.Effect<void> {
    this.isPausing = true
    return Effect.map(Durations.sleep(reason === "Overloaded" ? pollMillis : pauseMillis), () => {
      this.isPausing = false
    })
  }
}
