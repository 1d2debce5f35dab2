/** The judge of durable actors. It compares what callers and subscribers saw with the lists at the end. */
import type { Run } from "../../Workload.js"
import { type Append, echoOf } from "./journal.js"

export interface Attempt {
  readonly id: string
  readonly request: Append
  /** The node of its first call. */
  readonly node: string
  /** The position that an answer has named. */
  position: number | undefined
  /** The number of its calls that have not been refused. */
  calls: number
}

export class Appends {
  readonly attempts: Array<Attempt> = []
  /** The longest list that a read or a subscriber has seen of each actor, and the longest that an answer has implied. */
  private readonly seen = new Map<string, Array<string>>()
  private readonly lengths = new Map<string, number>()

  constructor(private readonly run: Run) {}

  lengthOf(id: string): number {
    return this.lengths.get(id) ?? 0
  }

  answered(attempt: Attempt, position: number): void {
    if ((attempt.position ??= position) !== position) {
      this.run.violation("a key has one answer", `${attempt.request.name}: ${attempt.position}, then ${position}`)
    }
    this.observe(attempt.id, position, attempt.request.name)
  }

  /** Nothing that has left an actor is ever undone. */
  observe(id: string, position: number, name: string): void {
    const names = this.seen.get(id) ?? []
    this.seen.set(id, names)
    this.lengths.set(id, Math.max(position, this.lengthOf(id)))
    if ((names[position - 1] ??= name) !== name) {
      this.run.violation("a step is final", `${id} had ${names[position - 1]} at ${position}, and now has ${name}`)
    }
  }

  read(id: string, names: ReadonlyArray<string>, least: number): void {
    if (names.length < least) this.run.violation("no stale read", `${id} has ${names.length} names after ${least}`)
    names.forEach((name, i) => this.observe(id, i + 1, name))
  }

  /** Judges the lists. Returns an effect that has not arrived yet. */
  judge(lists: ReadonlyMap<string, ReadonlyArray<string>>, deadLetters: ReadonlyArray<string>): string | undefined {
    const { violation } = this.run
    const all = [...[...lists.values()].flat(), ...deadLetters]
    const twice = all.find((name, i) => all.indexOf(name) < i)
    if (twice !== undefined) violation("exactly once", `${twice} has taken effect twice`)
    let missing: string | undefined
    for (const { calls, id, request: { effect, name } } of this.attempts) {
      const isDone = lists.get(id)!.includes(name)
      if (isDone && (calls === 0 || effect === "failure" || effect === "crash")) {
        violation("a refused call has no effect", `${name} (${effect}) is in ${id}`)
      }
      if (isDone && effect !== "none" && !all.includes(echoOf(name))) missing = `the ${effect} of ${name}`
    }
    for (const [id, names] of lists) {
      for (const to of lists.keys()) {
        const sent = names.filter((name) =>
          this.attempts.some(({ request }) => request.name === name && request.effect === "send" && request.to === to)
        ).map(echoOf)
        const arrived = lists.get(to)!.filter((name) => sent.includes(name))
        if (arrived.some((name, i) => name !== sent[i])) {
          violation("sends keep their order", `${id} to ${to}: ${arrived}`)
        }
      }
    }
    return missing
  }

  /** Call it when the lists no longer change. */
  judgeEffects(lists: ReadonlyMap<string, ReadonlyArray<string>>, deadLetters: ReadonlyArray<string>): void {
    const all = [...[...lists.values()].flat(), ...deadLetters]
    for (const { request: { effect, name } } of this.attempts) {
      if (effect !== "ask" && all.includes(echoOf(name)) && !all.includes(name)) {
        this.run.violation("a step is one commit", `the ${effect} of ${name} has arrived without its step`)
      }
    }
  }
}
