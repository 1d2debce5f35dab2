/** What has begun at a node and has not ended. It logs each wait that is long, again at twice the age, and so on. */
import type { Tasks } from "./Tasks.js"

export type Kind = "step" | "job" | "send" | "stop"

export interface Wait {
  readonly kind: Kind
  readonly since: number
  /** Returns the subject of a sentence, with the type, the id and the message. */
  readonly describe: () => string
  /** True while the program has asked for the wait, which is then not logged. */
  readonly isIntended: (() => boolean) | undefined
  reportAt: number
}

/** Maximum number of lines for one kind within `warnAfter`. The other waits are only counted. */
const maxLines = 10

export const secondsOf = (millis: number): string => `${(millis / 1_000).toFixed(millis < 10_000 ? 1 : 0)} s`

/** Returns an actor as logs and errors name it. */
export const nameOf = (type: string, id: string): string => `${type} ${JSON.stringify(id.slice(0, 200))}`

export class Waits {
  /** Each set begins with its oldest wait. */
  private readonly all: Readonly<Record<Kind, Set<Wait>>> = {
    step: new Set(),
    job: new Set(),
    send: new Set(),
    stop: new Set()
  }

  /** How many waits of each kind have been logged since a time. A backlog makes one wait after the other long. */
  private readonly logged = new Map<string, { readonly since: number; count: number }>()

  constructor(private readonly tasks: Tasks, private readonly warnAfter: number) {}

  begin(kind: Kind, describe: () => string, isIntended?: () => boolean): Wait {
    const since = this.tasks.now()
    const wait = { kind, since, describe, isIntended, reportAt: since + this.warnAfter }
    this.all[kind].add(wait)
    return wait
  }

  end(wait: Wait | undefined): void {
    if (wait !== undefined) this.all[wait.kind].delete(wait)
  }

  count(kind: Kind): number {
    return this.all[kind].size
  }

  get isEmpty(): boolean {
    return Object.values(this.all).every(({ size }) => size === 0)
  }

  /** Returns the subject of the oldest wait. */
  first(kind: Kind): string | undefined {
    const [first] = this.all[kind]
    return first?.describe()
  }

  subjects(kind: Kind): ReadonlyArray<string> {
    return Array.from(this.all[kind], (wait) => wait.describe())
  }

  get nextReport(): number {
    let next = Infinity
    for (const waits of Object.values(this.all)) for (const { reportAt } of waits) next = Math.min(next, reportAt)
    return next
  }

  /** Returns the age of the oldest wait that the program has not asked for, in seconds. */
  oldest(kind: Kind): number {
    for (const { isIntended, since } of this.all[kind]) {
      if (isIntended?.() !== true) return (this.tasks.now() - since) / 1_000
    }
    return 0
  }

  check(): void {
    const now = this.tasks.now()
    for (const [kind, waits] of Object.entries(this.all)) {
      const earlier = this.logged.get(kind)
      const logged = earlier !== undefined && now - earlier.since < this.warnAfter ? earlier : { since: now, count: 0 }
      let further = 0
      let isLeftOut = false
      for (const wait of waits) {
        const age = now - wait.since
        if (age < this.warnAfter) break
        const isDue = now >= wait.reportAt
        if (isDue) wait.reportAt = now + age
        if (wait.isIntended?.() === true) continue
        if (isDue && logged.count < maxLines) {
          logged.count++
          this.logged.set(kind, logged)
          this.tasks.log(`${wait.describe()} has not ended after ${secondsOf(age)}`)
        } else {
          further++
          isLeftOut ||= isDue
        }
      }
      if (isLeftOut) this.tasks.warn(`long ${kind}s`, `${further} further ${kind}s take long`)
    }
  }
}
