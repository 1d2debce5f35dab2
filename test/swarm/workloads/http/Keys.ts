/**
 * The clients of the keys: through `synod/client`, and with plain requests to single members. The history of each key
 * is linearizable, and `Changes` judges the watches and the listings.
 */
import * as Effect from "effect/Effect"
import type * as HttpClient from "effect/http/HttpClient"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as History from "../../../../src/lab/consistency/History.js"
import * as Linearizability from "../../../../src/lab/consistency/Linearizability.js"
import type { KeyValueInput, Value } from "../../../../src/lab/consistency/Specification.js"
import { keyValue } from "../../../../src/lab/consistency/Specification.js"
import { readHead, readLine } from "../../../../src/server/backupFormat.js"
import type { ClientService } from "../../../../src/server/client/Client.js"
import type {
  Compacted,
  LeaseNotFound,
  LockLost,
  ReadError,
  WriteError
} from "../../../../src/server/client/ClientError.js"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"
import { Changes, type Listing, textOf } from "./Changes.js"
import { sendWithSlip } from "./slips.js"

export const prefix = "data/"
const keys = ["a", "b", "ü c", "d/e"].map((name) => prefix + name)

export const maxValueBytes = 200

const events = {
  unknown: "http: an outcome is unknown",
  refused: "http: no member executes a request",
  compacted: "http: a watch or a listing is compacted",
  pages: "http: a listing has several pages"
}

export const rareEvents = Object.values(events)

/** A failure that says whether its operation was executed. */
type Failure = Pick<LeaseNotFound | WriteError, "_tag" | "executed" | "message">

/** These calls hold no lock. */
const unlocked = <A>(call: Effect.Effect<A, Failure | LockLost>): Effect.Effect<A, Failure> =>
  Effect.catch(call, (error) => error._tag === "LockLost" ? Effect.die(error) : Effect.fail(error))

export class Keys {
  /** One for each cluster. A restore begins the next one. */
  private readonly recorders = [History.makeRecorder<KeyValueInput, Value>()]
  private readonly open = new Map<number, KeyValueInput>()
  private readonly changes: Changes
  /** The value of each key that somebody has seen last. */
  private readonly seen = new Map<string, string | null>()
  /** The present content of each mirror. */
  private readonly mirrors = new Map<number, ReadonlyMap<string, string>>()
  private calls = 0

  constructor(private readonly run: Run) {
    this.changes = new Changes(run)
  }

  /** The number of operations that were answered. */
  operations = 0

  private draw(draws: Draws) {
    const key = draws.pick(keys)
    const value = `v${++this.calls}`.padEnd(draws.size(1, maxValueBytes))
    const from = this.seen.get(key) ?? null
    return draws.pick([
      { _tag: "Get", key },
      { _tag: "Get", key },
      { _tag: "Put", key, value },
      { _tag: "Put", key, value },
      { _tag: "Delete", key },
      { _tag: "Cas", key, from, to: value }
    ])
  }

  private record(input: KeyValueInput, call: Effect.Effect<Value, Failure>, expected: ReadonlyArray<string> = []) {
    return Effect.suspend(() => {
      const { run } = this
      const recorder = this.recorders.at(-1)!
      const process = ++this.calls
      const value = input._tag === "Put" ? input.value : input._tag === "Cas" ? input.to : undefined
      recorder.invoke(process, input)
      this.open.set(process, input)
      return Effect.match(call, {
        onSuccess: (output) => {
          this.operations++
          if (this.open.delete(process)) recorder.ok(process, output)
          if (input._tag === "Get") this.seen.set(input.key, output === null ? null : String(output))
        },
        onFailure: ({ _tag, executed, message }) => {
          run.tell(`${input._tag} ${input.key} ${String(value ?? "").trimEnd()}: ${message}`)
          if (_tag === "OutcomeUnknown" || _tag === "Unavailable") {
            run.count(executed === false ? events.refused : events.unknown)
          } else if (!expected.includes(_tag)) run.violation("a valid request is accepted", `${_tag}: ${message}`)
          if (this.open.delete(process)) recorder[executed === false ? "fail" : "info"](process)
          if (executed !== false) return
          if (value !== undefined) this.changes.onRefusal(String(value))
        }
      })
    })
  }

  /** The history begins again with these entries. Either cluster may execute an open operation. */
  onRestore(entries: ReadonlyArray<{ readonly key: string; readonly value: string }>): void {
    const recorder = History.makeRecorder<KeyValueInput, Value>()
    for (const { key, value } of entries) {
      recorder.invoke(0, { _tag: "Put", key, value })
      recorder.ok(0, null)
    }
    for (const [process, input] of this.open) recorder.invoke(process, input)
    this.open.clear()
    this.recorders.push(recorder)
  }

  /** `expected` names the refusals that the token of the client explains. */
  byClient(client: ClientService, draws: Draws, expected?: ReadonlyArray<string>): Effect.Effect<void> {
    const input = this.draw(draws)
    const { key } = input
    const call = (): Effect.Effect<Value, Failure | LockLost> => {
      switch (input._tag) {
        case "Get":
          return Effect.map(client.get(key), Option.getOrNull)
        case "Delete":
          return client.delete(key)
        case "Cas":
          return Effect.map(client.compareAndSet(key, input.from, input.to), ({ written }) => written)
        case "Put":
          return draws.chance(0.5) ? Effect.as(client.put(key, input.value), null) : Effect.map(
            client.transact({ success: [input] }),
            ({ revision }) => (this.changes.onChange({ revision, events: [input] }), null)
          )
      }
    }
    return this.record(input, unlocked(call()), expected)
  }

  /** A client whose token only reads tries to write. */
  intrude(client: ClientService, draws: Draws): Effect.Effect<void> {
    const input = { _tag: "Put", key: draws.pick(keys), value: `forbidden ${++this.calls}` } as const
    const write = draws.chance(0.5) ? client.put(input.key, input.value) : client.transact({ success: [input] })
    const accepted = () => this.run.violation("a token limits its client", `${input.value} was accepted`)
    this.changes.onRefusal(input.value)
    return Effect.match(write, { onSuccess: accepted, onFailure: () => {} })
  }

  withSlip(http: HttpClient.HttpClient, origin: string, draws: Draws): Effect.Effect<void> {
    const value = `wrong ${++this.calls}`
    this.run.used("wrong requests")
    this.changes.onRefusal(value)
    return sendWithSlip(this.run, http, { origin, key: draws.pick(keys), value }, draws)
  }

  /** A backup is a listing. A stale one may also have commands that are never committed. */
  backUp(http: HttpClient.HttpClient, origin: string, draws: Draws): Effect.Effect<void> {
    const { run } = this
    const level = draws.pick(["linearizable", "stale"])
    return Effect.gen({ self: this }, function*() {
      const response = yield* http.get(`${origin}/backup?level=${level}`)
      const [first = "", ...rest] = (yield* response.text).trimEnd().split("\n")
      if (response.status !== 200) return
      run.used("backups")
      const [head, lines] = [readHead(first), rest.map(readLine)]
      const entries = lines.flatMap((line) => line?._tag === "Entry" ? [line.entry] : [])
      if (head._tag === "Failure" || head.success.keys !== entries.length || lines.at(-1)?._tag !== "End") {
        return run.violation("a backup is whole", `${first} has ${entries.length} keys, and ends with ${rest.at(-1)}`)
      }
      const content = new Map(entries.flatMap(({ key, value }) => key.startsWith(prefix) ? [[key, value]] : []))
      if (level !== "stale") this.changes.onListing({ revision: head.success.revision, content })
    }).pipe(Effect.timeout(20 * run.configuration.tempo), Effect.ignore)
  }

  /** Asks one member, as curl does. */
  byRequest(http: HttpClient.HttpClient, origin: string, draws: Draws): Effect.Effect<void> {
    const input = this.draw(draws)
    const url = `${origin}/kv/${encodeURIComponent(input.key)}`
    const request = input._tag === "Put"
      ? HttpClientRequest.bodyText(HttpClientRequest.put(url), input.value)
      : input._tag === "Cas"
      ? HttpClientRequest.bodyJsonUnsafe(HttpClientRequest.post(`${url}/cas`), {
        expected: input.from,
        value: input.to
      })
      : HttpClientRequest.make(input._tag === "Get" ? "GET" : "DELETE")(url)
    const call = Effect.flatMap(http.execute(request), (response) => response.json).pipe(
      Effect.timeout(20 * this.run.configuration.tempo),
      Effect.mapError(({ message }): Failure => ({ _tag: "OutcomeUnknown", executed: "unknown", message })),
      Effect.flatMap((json) => {
        const body = json as Failure | {
          readonly existed?: boolean
          readonly value?: string
          readonly written?: boolean
        }
        return "executed" in body
          ? Effect.fail(body)
          : Effect.succeed(body.value ?? body.existed ?? body.written ?? null)
      })
    )
    return this.record(input, call)
  }

  /** Lists the keys page by page. */
  list(client: ClientService, draws: Draws): Effect.Effect<Listing, Compacted | ReadError> {
    return Effect.gen({ self: this }, function*() {
      const limit = draws.between(1, 5)
      let page = yield* client.list(prefix, { limit })
      const { count, revision } = page
      let { entries } = page
      while (page.more) {
        this.run.count(events.pages)
        page = yield* client.list(prefix, { limit, revision, after: entries.at(-1)!.key })
        entries = entries.concat(page.entries)
      }
      const listing = { revision, content: new Map(entries.map(({ key, value }) => [key, value])) }
      if (entries.length !== count || listing.content.size !== count || page.revision !== revision) {
        this.run.violation("a listing has one revision", `${count} keys at ${revision}: ${textOf(listing.content)}`)
      }
      this.changes.onListing(listing)
      return listing
    })
  }

  /** Keeps a copy of the keys, as the manual teaches: it lists them, watches, and begins again after `Compacted`. */
  mirror(client: ClientService, id: number): Effect.Effect<never> {
    const { run } = this
    const draws = run.draws.fork(`mirror ${id}`)
    return Effect.gen({ self: this }, function*() {
      const start = yield* this.list(client, draws)
      const take = this.changes.watch(start)
      this.mirrors.set(id, start.content)
      yield* Stream.runForEach(
        client.watch({ prefix, from: start.revision + 1 }),
        (change) => Effect.sync(() => this.mirrors.set(id, take(change)))
      )
      run.violation("a watch has no end", `that of mirror ${id} has ended`)
    }).pipe(
      Effect.catch(({ _tag, message }) =>
        Effect.sync(() => {
          run.tell(`mirror ${id}: ${message}`)
          if (_tag === "Compacted") run.count(events.compacted)
          else if (_tag !== "Unavailable") run.violation("a valid request is accepted", `${_tag}: ${message}`)
        })
      ),
      Effect.andThen(Effect.sleep(run.configuration.tempo)),
      Effect.forever
    )
  }

  /** Each member accepts a write, and each mirror shows the last one. */
  settle(client: ClientService, mirrors: number): Effect.Effect<void> {
    const { run } = this
    const reads = Effect.forEach(
      keys,
      (key) => this.record({ _tag: "Get", key }, Effect.map(client.get(key), Option.getOrNull))
    )
    const compare = Effect.match(this.list(client, run.draws), {
      onFailure: ({ message }) => message,
      onSuccess: ({ content }) => {
        const texts = Array.from({ length: mirrors }, (_, id) => textOf(this.mirrors.get(id) ?? new Map()))
        const old = texts.find((text) => text !== textOf(content))
        return old === undefined ? undefined : `a mirror has "${old}", and the store "${textOf(content)}"`
      }
    })
    const write = Effect.suspend(() => {
      const input = { _tag: "Put", key: keys[0]!, value: `last ${++this.calls}` } as const
      let obstacle: string | undefined
      const put = Effect.tapError(
        client.put(input.key, input.value),
        ({ message }) => Effect.sync(() => obstacle = message)
      )
      return Effect.map(this.record(input, Effect.as(unlocked(put), null)), () => obstacle)
    })
    return Effect.all([
      run.eventually("a client can write", write),
      run.eventually("each watch is fresh", compare),
      reads
    ], { discard: true })
  }

  judge(): void {
    this.changes.judge()
    for (const recorder of this.recorders) {
      const result = Linearizability.check(keyValue(), recorder.history())
      if (result.verdict === "consistent" || recorder.size === 0) continue
      this.run.violation("linearizability", `the history of the keys is ${JSON.stringify(result).slice(0, 400)}`)
    }
  }
}
