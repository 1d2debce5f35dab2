/**
 * Clients whose keys, leases and locks lie close together. Ordinary keys and claims never replace each other, a lease
 * serves only its owner, and a holder hears when an operator ends its claim.
 */
import * as Effect from "effect/Effect"
import type * as HttpClient from "effect/http/HttpClient"
import * as Request from "effect/http/HttpClientRequest"
import * as Option from "effect/Option"
import type { ClientService } from "../../../../src/server/client/Client.js"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"
import { lockName, prefix } from "./Claims.js"

const events = {
  ordinary: "http: an ordinary key has the name of a claim",
  refused: "http: a foreign claim or lease is protected",
  ended: "http: an operator ends a claim"
}

export const rareEvents = Object.values(events)

/** Seconds. A check counts only during the first half. */
const ttl = 40

export interface Parties {
  readonly owner: ClientService
  /** With the token of `owner`. */
  readonly plain: HttpClient.HttpClient
  /** With another token that may write the same keys, and one that only reads. Absent without tokens. */
  readonly others?: { readonly writer: ClientService; readonly reader: ClientService } | undefined
}

export class Neighbours {
  private readonly ordinary: Array<string> = []
  private revision = 0
  private names = 0

  constructor(private readonly run: Run, private readonly parties: Parties) {}

  visit(origin: string, other: string, draws: Draws): Effect.Effect<void> {
    this.run.used("neighbours")
    const name = `${prefix}ü ${++this.names}`
    return Effect.ignore(
      draws.pick<() => Effect.Effect<unknown, unknown>>([
        () => this.writeAhead(draws),
        () => this.writeAhead(draws),
        () => this.useLease(name, origin, other, draws),
        () => this.useLease(name, origin, other, draws),
        () => this.endClaim(name, origin)
      ])()
    )
  }

  /** Writes keys that have the names of the next claims of the common lock. */
  private writeAhead(draws: Draws) {
    const keys = Array.from({ length: draws.between(1, 8) }, (_, i) => `${lockName}/${this.revision + 3 + i}`)
    return Effect.map(
      this.parties.owner.transact({
        compare: keys.map((key) => ({ key, target: "version", value: 0 })),
        success: keys.map((key) => ({ _tag: "Put", key, value: "ordinary" }))
      }),
      ({ revision, succeeded }) => {
        this.revision = revision
        if (!succeeded) return
        for (const key of keys) this.ordinary.push(key)
        this.run.count(events.ordinary)
      }
    )
  }

  private send(request: Request.HttpClientRequest) {
    return Effect.flatMap(this.parties.plain.execute(request), (response) => response.json).pipe(
      Effect.timeout(5 * this.run.configuration.tempo),
      Effect.map((json) => json as { readonly released?: boolean; readonly token?: number; readonly value?: string })
    )
  }

  private useLease(name: string, origin: string, other: string, draws: Draws) {
    const { parties: { others, owner }, run } = this
    return Effect.gen({ self: this }, function*() {
      const since = run.now()
      const { lease } = yield* owner.leases.grant(1_000 * ttl)
      const [key, url] = [`${name}/${lease}`, `${origin}/locks/${encodeURIComponent(name)}`]
      const bytes = Uint8Array.of(255, 0)
      const never = (what: string, attempt: Effect.Effect<boolean, unknown>) =>
        Effect.map(Effect.orElseSucceed(attempt, () => false), (hasHappened) => {
          if (!hasHappened) run.count(events.refused)
          else if (run.now() - since < 500 * ttl) run.violation("locks and leases belong to their owners", what)
        })
      const succeeds = Effect.as(true)
      const claim = this.send(Request.bodyJsonUnsafe(Request.post(url), { lease }))
      const whileClaimed = (check: Effect.Effect<void>) =>
        Effect.flatMap(claim, ({ token }) => token === undefined ? Effect.void : check)
      const elsewhere = `${other}/kv/${encodeURIComponent(key)}`
      const overwrite = this.send(Request.bodyText(Request.put(elsewhere), "mine"))
      // a member guards claims once it has seen a lease
      const hasSeenLease = Effect.filterOrFail(
        this.send(Request.get(elsewhere)),
        (answer) => "key" in answer,
        () => "unread"
      )
      yield* draws.pick<Effect.Effect<unknown, unknown>>([
        Effect.andThen(
          owner.putBytes(key, { bytes, lease, contentType: "image/png" }),
          never(`the key ${key} holds a lock`, Effect.map(owner.locks.look(name), ({ holder }) => holder !== null))
        ),
        Effect.andThen(
          hasSeenLease,
          whileClaimed(never(`${key} was overwritten`, Effect.map(overwrite, (answer) => !("executed" in answer))))
        ),
        Effect.all([
          claim,
          this.send(Request.post(`${url}/${lease}/keepalive`)),
          this.send(Request.delete(`${url}/${lease}`))
        ]),
        ...others === undefined ? [] : [
          never("a token has used a foreign lease", succeeds(others.writer.putBytes(name, { bytes, lease }))),
          never("a token has ended a foreign lease", succeeds(others.writer.leases.revoke(lease))),
          never("a reader has written to the log", succeeds(others.reader.transact({})))
        ]
      ]).pipe(Effect.ignore)
      yield* owner.leases.revoke(lease)
    })
  }

  /** If its claim has ended, the holder waits until it hears of that. */
  private endClaim(name: string, origin: string) {
    const { locks } = this.parties.owner
    const body = Effect.gen({ self: this }, function*() {
      const { holder } = yield* locks.look(name)
      const { released } = yield* this.send(
        Request.delete(`${origin}/elections/${encodeURIComponent(name)}/${holder?.lease}`)
      )
      if (released !== true) return
      this.run.count(events.ended)
      return yield* Effect.never
    })
    return locks.withLock(name, body, { ttl: 3 * Math.max(1_000, this.run.configuration.tempo) })
  }

  readonly settle: Effect.Effect<void> = Effect.suspend(() =>
    this.run.eventually(
      "ordinary keys are read",
      Effect.match(this.parties.owner.list(`${lockName}/`, { limit: 10_000 }), {
        onFailure: ({ message }) => message,
        onSuccess: ({ entries }) => {
          const has = (key: string) => entries.some((one) => one.key === key && one.value === "ordinary")
          const lost = Option.fromNullishOr(this.ordinary.find((key) => !has(key)))
          if (Option.isSome(lost)) this.run.violation("a lock changes no ordinary key", `${lost.value} is lost`)
          return undefined
        }
      })
    )
  )
}
