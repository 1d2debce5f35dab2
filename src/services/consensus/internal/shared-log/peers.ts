/**
 * The other nodes on a shared log, according to their notes. A node without notes for some time counts as gone.
 *
 * ```
 * start, and every 10 s: Greeting      leader elected: Greeting with its term      end: Farewell
 * every 256 notes the leader saves the greetings of the present nodes as a snapshot, and compacts the log of notes
 * ```
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { PeerSpeech } from "../../../../network/Network.js"
import * as Durations from "../../../../time/Durations.js"
import type { LogCompacted, LogError } from "../../SharedLogError.js"
import type { Greeting, Note } from "./notes.js"
import { decodeNote, encodeNote } from "./notes.js"
import type { Log } from "./types.js"

/** How often a node reads notes without being notified, and how often it sends a greeting. */
const lookMillis = 5_000
const greetMillis = 10_000
/** How long a node without greetings is remembered. */
const silenceMillis = 35_000
/** How often a node reads notes while its start waits for another node. */
const signMillis = 500
/** The number of notes between two compactions. */
const compactEvery = 256

interface Peer {
  readonly greeting: Greeting
  readonly speech: PeerSpeech
  readonly heard: number
}

/** What this node reports, and the callbacks for what it learns. */
interface Port {
  readonly node: NodeId
  readonly speech: PeerSpeech & { readonly declaration: string }
  /** Whether the node of a greeting is a peer. */
  readonly counts: (greeting: Greeting) => boolean
  readonly onMail: (from: NodeId, bytes: Uint8Array) => void
  readonly onLeader: (leader: NodeId | undefined, term: number) => void
}

/** Called with the nodes for whose sign of life a start is about to wait. */
type BeforeWait = (nodes: ReadonlyArray<NodeId>) => Effect.Effect<void>

class Peers {
  private readonly peers = new Map<NodeId, Peer>()
  private through = 0
  private count = 0
  private term = 0
  private greetAt = 0
  private newest = 0
  private told: { readonly leader: NodeId | undefined; readonly term: number } = { leader: undefined, term: 0 }
  private readonly outgoing: Array<Note> = []

  constructor(
    private log: Log,
    private readonly reopen: Effect.Effect<Log, LogError>,
    private readonly port: Port,
    private readonly now: () => number,
    private readonly wake: Queue.Queue<number>
  ) {}

  /** The nodes that run, this one first. */
  get members(): ReadonlyArray<NodeId> {
    return [this.port.node, ...this.present.map(({ greeting }) => greeting.from)]
  }

  private get present(): ReadonlyArray<Peer> {
    const now = this.now()
    return [...this.peers.values()].filter(({ heard }) => now - heard < silenceMillis)
  }

  speechOf(node: NodeId): PeerSpeech | undefined {
    return node === this.port.node ? this.port.speech : this.peers.get(node)?.speech
  }

  /** This node leads in the term. 0 means that it no longer leads. */
  leads(term: number): void {
    this.term = term
    this.greetAt = 0
    this.tellLeader()
    Queue.offerUnsafe(this.wake, 0)
  }

  send(to: NodeId, bytes: Uint8Array): void {
    this.outgoing.push({ _tag: "Mail", from: this.port.node, to, bytes })
    Queue.offerUnsafe(this.wake, 0)
  }

  /** The node with the latest term leads, unless it has gone. */
  private tellLeader(): void {
    const present = [{ from: this.port.node, term: this.term }, ...this.present.map(({ greeting }) => greeting)]
    this.newest = Math.max(this.newest, ...present.map(({ term }) => term))
    const leader = this.newest === 0 ? undefined : present.find(({ term }) => term === this.newest)?.from
    if (leader === this.told.leader && this.newest === this.told.term) return
    this.told = { leader, term: this.newest }
    this.port.onLeader(leader, this.newest)
  }

  private heard(note: Note | undefined): void {
    const { node } = this.port
    if (note === undefined || note.from === node) return
    if (note._tag === "Mail") {
      if (note.to === node) this.port.onMail(note.from, note.bytes)
      return
    }
    if (note._tag === "Farewell" || !this.port.counts(note)) this.left(note.from)
    else {
      const { declaration, from, protocol } = note
      const before = this.peers.get(from)
      const isSame = before?.greeting.declaration === declaration
      const speech = isSame ? before.speech : { protocol, declaration }
      this.peers.set(from, { greeting: note, speech, heard: this.now() })
    }
    this.tellLeader()
  }

  /** The speech of the node stays known, as that of a disconnected peer does on any network. */
  private left(node: NodeId): void {
    const peer = this.peers.get(node)
    if (peer !== undefined) this.peers.set(node, { ...peer, heard: Number.NEGATIVE_INFINITY })
  }

  private greeting(): Greeting {
    const { node, speech } = this.port
    return { _tag: "Greeting", from: node, ...speech, term: this.term }
  }

  /** Writes the waiting notes. Mail may be lost, and a greeting stays due until the log has it. */
  private readonly write: Effect.Effect<void> = Effect.suspend(() => {
    const isGreeting = this.now() >= this.greetAt
    const notes = this.outgoing.splice(0, this.log.limits.appendEntries - Number(isGreeting))
    if (this.outgoing.length > 0) Queue.offerUnsafe(this.wake, 0)
    if (isGreeting) {
      notes.push(this.greeting())
      this.greetAt = this.now() + greetMillis
    }
    if (notes.length === 0) return Effect.void
    return Effect.orElseSucceed(Effect.asVoid(this.log.append(notes.map(encodeNote))), () => {
      if (isGreeting) this.greetAt = 0
    })
  })

  /** Writes, and then reads new notes, also if the engine refuses writes. */
  private readonly turn: Effect.Effect<void, LogCompacted | LogError> = Effect.suspend(() =>
    Effect.andThen(this.write, this.catchUp)
  )

  private readonly read: Effect.Effect<void, LogCompacted | LogError> = Effect.suspend(() => {
    const after = this.through
    return Effect.flatMap(this.log.read(after, compactEvery), ({ entries, through }) => {
      if (after !== this.through) return this.read // another fiber has read meanwhile
      for (const { data } of entries) this.heard(decodeNote(data))
      const isMore = through > this.through
      this.through = through
      this.count += entries.length
      if (isMore) return this.read
      this.tellLeader()
      return this.term > 0 && this.count >= compactEvery ? this.compact : Effect.void
    })
  })

  private readonly catchUp = Effect.catchTag(this.read, "LogCompacted", () => Effect.andThen(this.load, this.read))

  /** Reads the new notes, and returns the declarations of the other nodes that run. */
  readonly declarations: Effect.Effect<ReadonlyArray<string>> = Effect.map(
    Effect.ignore(this.catchUp),
    () => this.present.map(({ greeting }) => greeting.declaration)
  )

  private readonly load = Effect.suspend(() =>
    Effect.flatMap(this.log.snapshot.load, (found) => {
      if (Option.isNone(found)) return Effect.void
      const { pieces, position } = found.value
      return Effect.map(Stream.runCollect(pieces), (all) => {
        for (const piece of all) this.heard(decodeNote(piece))
        this.through = Math.max(this.through, position)
      })
    })
  )

  private readonly compact = Effect.suspend(() => {
    const greetings = [this.greeting(), ...this.present.map(({ greeting }) => greeting)]
    const pieces = Stream.fromIterable(greetings.map(encodeNote))
    return this.log.snapshot.save({ position: this.through, pieces }).pipe(
      Effect.andThen(this.log.compact(this.through)),
      Effect.map(() => void (this.count = 0))
    )
  })

  /** The engine has lost notes. The nodes repeat them, so this one reads what the engine has now. */
  private readonly restart = Effect.suspend(() =>
    Effect.map(this.reopen, (log) => {
      this.log = log
      this.through = this.greetAt = this.newest = 0
      for (const node of this.peers.keys()) this.left(node)
      Queue.offerUnsafe(this.wake, 0)
    })
  )

  /** A turn fails only if the engine fails. The next one tries again. */
  readonly run: Effect.Effect<never> = Effect.suspend(() =>
    Microtask.forever(Effect.andThen(
      Effect.ignore(Effect.catchTag(this.turn, "LogWentBack", () => this.restart)),
      Effect.raceFirst(Queue.take(this.wake), Durations.sleep(lookMillis))
    ))
  )

  /** Reads the notes, and writes none. Ends when no node that is wanted is present, or one of them greets again. */
  awaitSign(
    isWanted: (greeting: Greeting) => boolean,
    beforeWait: BeforeWait
  ): Effect.Effect<Greeting | undefined, LogCompacted | LogError> {
    const wanted = () => this.present.filter(({ greeting }) => isWanted(greeting))
    return Effect.gen({ self: this }, function*() {
      yield* Effect.andThen(this.load, this.catchUp)
      const first = new Set(wanted())
      if (first.size > 0) yield* beforeWait([...first].map(({ greeting }) => greeting.from))
      while (wanted().length > 0) {
        yield* Effect.andThen(Durations.sleep(signMillis), this.catchUp)
        const running = wanted().find((peer) => !first.has(peer))
        if (running !== undefined) return running.greeting
      }
      return undefined
    })
  }

  /** Reads which nodes run. */
  readonly begin = Effect.andThen(this.load, this.turn)

  readonly end: Effect.Effect<void> = Effect.suspend(() =>
    Effect.ignore(this.log.append([encodeNote({ _tag: "Farewell", from: this.port.node })]))
  )
}

/**
 * Returns the greeting of another node that runs and is wanted. A node that was killed has said no farewell,
 * so this waits for its next greeting, or until it counts as gone.
 */
export const findRunning = (
  log: Log,
  node: NodeId,
  isWanted: (greeting: Greeting) => boolean,
  beforeWait: BeforeWait = () => Effect.void
): Effect.Effect<Greeting | undefined, LogCompacted | LogError> =>
  Effect.gen(function*() {
    const port = {
      node,
      speech: { protocol: 0, declaration: "" },
      counts: () => true,
      onMail: () => {},
      onLeader: () => {}
    }
    const wake = yield* Microtask.queue<number>({ capacity: 1, strategy: "sliding" })
    return yield* new Peers(log, Effect.succeed(log), port, yield* Durations.makeStopwatch, wake).awaitSign(
      isWanted,
      beforeWait
    )
  })

/** Connects to the other nodes. This node says farewell when the Scope closes. */
export const make = (
  log: Log,
  reopen: Effect.Effect<Log, LogError, Scope.Scope>,
  port: Port
): Effect.Effect<Peers, never, Scope.Scope> =>
  Effect.gen(function*() {
    const wake = yield* Microtask.queue<number>({ capacity: 1, strategy: "sliding" })
    const peers = new Peers(log, Scope.provide(reopen, yield* Effect.scope), port, yield* Durations.makeStopwatch, wake)
    yield* Effect.ignore(peers.begin)
    yield* Effect.addFinalizer(() => peers.end)
    yield* Microtask.forkScoped(Stream.runForEach(log.news, (position) => Queue.offer(wake, position)))
    yield* Microtask.forkScoped(peers.run)
    return peers
  })
