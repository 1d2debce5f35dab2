/**
 * The clients of locks and elections over HTTP. `Holds` judges the holders. An observer sees leaders that have led, with
 * rising tokens. After the healing all claims end, and each observer sees a new leader.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { ClientService, Lock } from "../../../../src/server/client/Client.js"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"
import { Holds } from "../locks/Holds.js"

export const prefix = "claims/"
export const lockName = `${prefix}lock`
const election = `${prefix}election`

const events: Readonly<Record<string, string>> = {
  LockLost: "http: a lock is lost",
  LockTimeout: "http: a claim times out",
  Unavailable: "http: no member takes a claim",
  OutcomeUnknown: "http: no member takes a claim",
  TimeoutError: "http: a claimant is interrupted"
}

export const rareEvents = [...new Set(Object.values(events))]

export class Claims {
  private readonly holds: Holds
  /** The candidate that has each token. */
  private readonly leaders = new Map<number, string>()
  private observed: string | undefined
  private candidates = 0

  /** `cutOff` separates all clients from all members for some time. */
  constructor(private readonly run: Run, private readonly cutOff?: (millis: number) => void) {
    this.holds = new Holds(run)
  }

  claim(client: ClientService, draws: Draws): Effect.Effect<void> {
    const { run } = this
    const { tempo } = run.configuration
    const name = draws.pick([lockName, election])
    const value = `candidate ${++this.candidates}`
    const options = {
      ttl: draws.between(1, 4) * Math.max(1_000, tempo),
      timeout: draws.chance(0.5) ? undefined : draws.size(1, 8 * tempo)
    }
    let hasEntered = false
    const granted = this.holds.ask({ name, node: value, share: 1 })
    const body = ({ token }: Lock) =>
      Effect.suspend(() => {
        const use = granted(BigInt(token))
        if (name === election) this.leads(token, value)
        let millis = hasEntered ? 1 : draws.size(1, tempo * (draws.chance(0.2) ? 20 : 1))
        if (!hasEntered && run.allows("cut of clients") && draws.chance(0.3)) {
          millis = options.ttl * draws.between(8, 15) / 10
          this.cutOff?.(millis)
        }
        hasEntered = true
        if (run.allows("long faults") && draws.chance(0.1)) {
          run.strike(draws.pick(run.members()), draws.pick(["pause", "isolation"]), draws.size(4, 20) * tempo)
        }
        return Effect.ensuring(Effect.sleep(millis), Effect.sync(use))
      })
    run.used(name === election ? "elections over HTTP" : "locks over HTTP")
    const attempt = name === election
      ? client.elections.whileLeading(name, value, body, options)
      : client.locks.withLock(name, body, options)
    return Effect.catch(
      draws.chance(0.15) ? Effect.timeout(attempt, draws.size(1, 2 * tempo)) : attempt,
      ({ _tag, message }) =>
        Effect.sync(() => {
          const event = events[_tag]
          const isPatient = name === election && options.timeout === undefined && _tag !== "TimeoutError"
          if (event === undefined) run.violation("a valid request is accepted", `${_tag}: ${message}`)
          else if (isPatient) run.violation("a candidate without a timeout waits", `${_tag}: ${message}`)
          else run.count(event)
        })
    )
  }

  private leads(token: number, value: string): void {
    const first = this.leaders.get(token) ?? value
    if (first !== value) this.run.violation("tokens never repeat", `${first} and ${value} lead with ${token}`)
    this.leaders.set(token, value)
  }

  observe(client: ClientService): Effect.Effect<void> {
    const { violation } = this.run
    let highest = 0
    return Stream.runForEach(client.elections.observe(election), (found) =>
      Effect.sync(() => {
        this.observed = Option.getOrUndefined(found)?.value
        if (Option.isNone(found)) return
        const { token, value } = found.value
        if (token <= highest) violation("an observer sees leaders in order", `${token} after ${highest}`)
        highest = token
        this.leads(token, value)
      })).pipe(
        Effect.match({ onSuccess: () => "it has ended", onFailure: ({ message }) => message }),
        Effect.map((detail) => violation("an observer has no end", detail))
      )
  }

  settle(client: ClientService): Effect.Effect<void> {
    const { run } = this
    const free = (name: string) =>
      Effect.match(client.locks.look(name), {
        onFailure: ({ message }) => message,
        onSuccess: ({ holder }) => holder === null ? undefined : `${name} is held with token ${holder.token}`
      })
    const value = "the last candidate"
    const seen = Effect.sync(() => this.observed === value ? undefined : `the observer sees ${this.observed}`)
    const lead = Effect.suspend(() => {
      const granted = this.holds.ask({ name: election, node: value, share: 1 })
      return client.elections.whileLeading(election, value, ({ token }) => {
        granted(BigInt(token))
        return run.eventually("each observer is fresh", seen)
      }, { timeout: "20 seconds", ttl: "1 minute" })
    }).pipe(Effect.match({ onSuccess: () => undefined, onFailure: ({ message }) => message }))
    return Effect.all([
      run.eventually("each lock becomes free", free(lockName)),
      run.eventually("each lock becomes free", free(election)),
      run.eventually("a candidate is elected", lead)
    ], { discard: true })
  }

  judge(): void {
    this.holds.judge()
  }
}
