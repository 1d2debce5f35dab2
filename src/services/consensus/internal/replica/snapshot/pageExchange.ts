/**
 * Exchanges the pages of snapshots with the other members.
 *
 * ```
 * node -> member: PagesWanted(root, names) ... <- PagesSent(pages, absent)
 *                                              <- PartSent ... -> PartWanted(offset) ...    a page longer than a message
 * ```
 * A node that lacks pages requests a limited number of bytes at a time, first from the member that sent the snapshot,
 * and then from others that can be reached. It never requests pages that are in its store, so an interrupted fetch
 * continues where it stopped, even after a restart.
 *
 * The receiver checks each page, and requests a damaged one from another member. So the sender checks a page
 * only if it is requested alone. The receiver requests a damaged page once more in this way, so that the sender learns
 * of its damage.
 *
 * A member keeps the pages of an image for some time after a request for them, even if it has a newer image by then.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import type { NodeId } from "../../../../../core/NodeId.js"
import { type Page, PageLost, type PageName, type PageReader } from "../../../../../core/Pages.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { contentOf, nameBytes, pageOf, sizeOf } from "../../../../../storage/internal/PageFormat.js"
import type { Pages, PagesError } from "../../../../../storage/Pages.js"
import type { CatchUp } from "../../../ReplicaStatus.js"
import { PageFetch } from "./PageFetch.js"
import { type PageMessage, PagesSent, PagesWanted, PartSent, PartWanted } from "./pageMessages.js"
import { leastMillis, Patience } from "./Patience.js"

// Decides which pages of a fetch are requested from which member.

/** Maximum number of simultaneous requests, which limits the pages in transit to 2 MiB. */
const maxRequests = 4
const leastNames = 4
const mostNames = 128

interface PageRequest {
  readonly to: NodeId
  readonly names: ReadonlyArray<PageName>
}

class PageRequests {
  /** The number of requests without an answer. */
  open = 0
  /** The number of names in a request. It follows the number of pages that fit into an answer. */
  private length = mostNames
  /** For each page, the members that do not have it. */
  private readonly lacking = new Map<PageName, Set<NodeId>>()
  /** The members that did not answer their last request. They are asked last. */
  private readonly silent = new Set<NodeId>()

  /** `from` is asked first. */
  constructor(private readonly fetch: PageFetch, private readonly from: NodeId) {}

  /** Returns the requests to send now. `reachable` are the members that can answer. */
  next(reachable: ReadonlyArray<NodeId>): ReadonlyArray<PageRequest> {
    const { fetch, from, lacking } = this
    const rank = (member: NodeId) => this.silent.has(member) ? 2 : member === from ? 0 : 1
    const members = reachable.toSorted((a, b) => rank(a) - rank(b))
    // if no member has answered in time, the link may be slow, and more requests would only fill it
    const room = (members.every((member) => this.silent.has(member)) ? 1 : maxRequests) - this.open
    if (room <= 0) return []
    const requests: Array<{ readonly to: NodeId; readonly names: Array<PageName> }> = []
    const names = fetch.next(room * this.length)
    const length = Math.max(leastNames, Math.ceil(names.length / room))
    for (const name of names) {
      const to = members.find((member) => lacking.get(name)?.has(member) !== true)
      const request = requests.find((one) => one.to === to && one.names.length < length)
      if (request !== undefined) request.names.push(name)
      else if (to !== undefined && requests.length < room) requests.push({ to, names: [name] })
      else fetch.again([name])
    }
    this.open += requests.length
    return requests
  }

  /**
   * Stores the pages of an answer. The others are requested again. `sent` is `undefined` if no answer arrived. Returns a
   * page that was damaged, if there is one.
   */
  answered({ names, to }: PageRequest, sent: PagesSent | undefined): PageName | undefined {
    const { fetch, lacking } = this
    let damaged: PageName | undefined
    this.open--
    if (sent === undefined) this.silent.add(to)
    else {
      this.silent.delete(to)
      const absent = new Set(sent.absent)
      for (const [name, page] of sent.pages) if (!fetch.take(name, page)) absent.add(damaged = name)
      for (const name of absent) lacking.set(name, new Set(lacking.get(name)).add(to))
      const isCut = sent.pages.length + sent.absent.length < names.length
      this.length = isCut ? Math.max(leastNames, sent.pages.length) : Math.min(mostNames, 2 * this.length)
    }
    fetch.again(names)
    return damaged
  }

  /** Returns why no page arrives, as a sentence. */
  problem(reachable: ReadonlyArray<NodeId>): string {
    if (reachable.length === 0) return `${this.from} cannot be reached, and no other known member can`
    const silent = reachable.filter((member) => this.silent.has(member))
    return silent.length > 0
      ? `requests for pages get no answer from ${silent.join(", ")}`
      : `a page is missing or damaged at every member that can be reached (${reachable.join(", ")})`
  }
}

/** The size of the pages in one answer. A larger page is sent alone, or in parts if it does not fit into a message. */
const answerBytes = 524_288
/** The size of a part, and how often it is requested before the page is requested anew. */
const partBytes = 1_048_576
const partAttempts = 4
/** Received pages are made durable in about this number of packs. A crash loses at most the last two. */
const packs = 12
const leastFlushBytes = 4_194_304
const mostFlushBytes = 134_217_728
/** A fetch fails if no reachable member had a missing page for this time. */
const strandedMillis = 10_000
/** Pages are kept for another node until this time has passed without a request. */
const leaseMillis = 60_000
/** The time between two log messages. */
const tellMillis = 10_000
/** Maximum number of waiting requests. Further ones are dropped, and the sender repeats them. */
const maxWaiting = 64

export interface Port {
  /** The current page store. `undefined` if the storage does not support pages. */
  readonly pages: () => Pages | undefined
  readonly send: (to: NodeId, message: PageMessage) => void
  /** Maximum size of the content of a message. Defaults to no limit. */
  readonly messageBytes?: number
  /** The nodes that can be asked for the pages of a snapshot that `from` has sent. */
  readonly members: (from: NodeId) => ReadonlyArray<NodeId>
  /** Reports the progress of a fetch to the operator. */
  readonly tell: (text: string) => void
  readonly now: () => number
}

type Wanted = readonly [from: NodeId, wanted: PagesWanted | PartWanted]

/** The pages to fetch. */
export interface Wish {
  readonly root: PageName
  /** The size of all pages below the root, in bytes. */
  readonly size: number
  readonly from: NodeId
  /** The fetch fails after this number of bytes. By default there is no limit. */
  readonly most?: number | undefined
}

export class PageExchange {
  /** The progress of the current fetch. */
  progress: CatchUp | undefined
  private requests = 0
  private readonly patience = new Patience(() => this.port.now())
  private partsArrived = 0
  private readonly answers = new Map<number, (sent: PagesSent | PartSent) => void>()
  /** The page whose parts were requested last. */
  private long: { readonly name: PageName; readonly content: Uint8Array } | undefined
  /** For each root, a reader that keeps its pages, and the time of the last request. */
  private readonly leases = new Map<PageName, { readonly reader: PageReader; readonly since: number }>()

  constructor(
    private readonly port: Port,
    private readonly waiting: Queue.Queue<Wanted>
  ) {}

  /** Handles a message of another member. Returns false if it is not about pages. */
  received(from: NodeId, message: unknown): boolean {
    if (message instanceof PagesWanted || message instanceof PartWanted) {
      Queue.offerUnsafe(this.waiting, [from, message])
    } else if (message instanceof PagesSent || message instanceof PartSent) {
      this.patience.noteAnswer(message.id, from, !this.answers.has(message.id))
      this.answers.get(message.id)?.(message)
    } else return false
    return true
  }

  /**
   * Answers one request at a time, with a pause after each, in which the node does its other work. The disk loads the
   * pages of the next request during that pause, so the event loop does not wait for it.
   */
  readonly serving: Effect.Effect<never> = Effect.gen({ self: this }, function*() {
    const loaded = yield* Microtask.queue<Wanted>({ capacity: 1 })
    yield* Queue.take(this.waiting).pipe(
      Effect.tap(([, wanted]) =>
        ("names" in wanted ? this.port.pages()?.preload(wanted.names, answerBytes) : undefined) ?? Effect.void
      ),
      Effect.flatMap((request) => Queue.offer(loaded, request)),
      Microtask.forever,
      Microtask.forkChild
    )
    return yield* Queue.take(loaded).pipe(
      Effect.flatMap(([from, wanted]) => Effect.sync(() => this.port.send(from, this.answerTo(wanted)))),
      Effect.andThen(Effect.sleep(1)),
      Effect.timeoutOrElse({ duration: leaseMillis, orElse: () => Effect.sync(() => this.expire()) }),
      Microtask.forever
    )
  })

  private answerTo(wanted: PagesWanted | PartWanted): PagesSent | PartSent {
    const { id, root } = wanted
    const pages = this.port.pages()
    this.expire()
    if (pages?.has(root) === true) {
      this.leases.set(root, { reader: this.leases.get(root)?.reader ?? pages.readerOf(root), since: this.port.now() })
    }
    if (wanted instanceof PartWanted) return this.part(id, wanted.name, wanted.offset)
    const { messageBytes = Infinity } = this.port
    const room = messageBytes - nameBytes * (wanted.names.length + 1) // for the names, and the rest of the message
    const most = Math.min(answerBytes, room)
    const found: Array<readonly [PageName, Page]> = []
    const absent: Array<PageName> = []
    let bytes = 0
    for (const name of wanted.names) {
      const page = readable(pages, name, wanted.names.length === 1)
      if (page === undefined) {
        absent.push(name)
        continue
      }
      bytes += sizeOf(page)
      if (bytes > most && found.length > 0) break
      if (bytes > room) return this.part(id, name, 0, page)
      found.push([name, page])
      if (bytes + sizeOf(page) > most) break // the next page is probably as long, and would be read in vain
    }
    return new PagesSent(id, found, absent)
  }

  private part(id: number, name: PageName, offset: number, known?: Page): PagesSent | PartSent {
    if (this.long?.name !== name) {
      const page = known ?? readable(this.port.pages(), name)
      if (page === undefined) return new PagesSent(id, [], [name])
      this.long = { name, content: contentOf(page) }
    }
    const { content } = this.long
    const end = offset + Math.min(partBytes, (this.port.messageBytes ?? Infinity) - 2 * nameBytes)
    if (end >= content.length) this.long = undefined
    return new PartSent(id, name, content.length, content.subarray(offset, end))
  }

  private expire(): void {
    for (const [root, { since }] of this.leases) {
      if (this.port.now() - since >= leaseMillis) this.leases.delete(root)
    }
    if (this.leases.size === 0) this.long = undefined
  }

  /**
   * Fetches the missing pages below a root, and makes them durable. Fails with `PageLost` if a page no longer exists at
   * any member. Call it during a `hold` of the store, which protects the received pages.
   *
   * A new request follows each answer, and the disk syncs meanwhile. So the sender, the network, this node and its
   * disk all work at the same time.
   */
  readonly fetch = (pages: Pages, wish: Wish): Effect.Effect<void, PageLost | PagesError> =>
    Effect.gen({ self: this }, function*() {
      const fetch = new PageFetch(wish.root, pages)
      const requests = new PageRequests(fetch, wish.from)
      const answers = yield* Microtask.queue<readonly [PageRequest, Exit.Exit<PagesSent | undefined>]>()
      const flushBytes = Math.min(Math.max(leastFlushBytes, wish.size / packs), mostFlushBytes)
      let flushing: Effect.Effect<void, PagesError> = Effect.void
      let news = this.port.now()
      let durable = 0
      let told = -Infinity
      while (!fetch.isComplete) {
        const { bytes, pages: count } = fetch
        const parts = this.partsArrived
        const members = this.port.members(wish.from)
        const problem = this.port.now() - news >= leastMillis ? requests.problem(members) : undefined
        this.progress = { from: wish.from, bytes, pages: count, totalBytes: wish.size, ...(problem && { problem }) }
        if (this.port.now() - told >= tellMillis) {
          told = this.port.now()
          this.port.tell(sentence(this.progress))
        }
        for (const request of requests.next(members)) {
          const answer = Effect.exit(this.pagesOf(wish, request))
          yield* Microtask.forkChild(Effect.map(answer, (exit) => Queue.offerUnsafe(answers, [request, exit])))
        }
        if (requests.open > 0) {
          const [request, exit] = yield* Queue.take(answers)
          const damaged = requests.answered(request, yield* exit)
          if (damaged !== undefined) this.port.send(request.to, new PagesWanted(this.requests++, wish.root, [damaged]))
        } else yield* Effect.sleep(leastMillis / 4)
        yield* pages.room
        if (fetch.bytes - durable >= flushBytes) {
          yield* flushing
          flushing = Effect.flatten(Microtask.awaitFiber(yield* Microtask.forkChild(pages.flush)))
          durable = fetch.bytes
        }
        if (fetch.bytes > (wish.most ?? Infinity)) {
          return yield* Effect.fail(new PageLost(wish.root, `it is larger than ${wish.most} bytes`))
        }
        if (fetch.pages > count || this.partsArrived > parts) news = this.port.now()
        else if (this.port.now() - Math.max(news, this.patience.lateAt) >= strandedMillis) {
          const [name = wish.root] = fetch.next(1)
          return yield* Effect.fail(new PageLost(name, requests.problem(members)))
        }
      }
      yield* flushing
      yield* pages.flush
      if (fetch.pages > 0) {
        this.port.tell(`received the state of ${wish.from}: ${fetch.bytes} bytes in ${fetch.pages} pages`)
      }
    }).pipe(Effect.ensuring(Effect.sync(() => {
      this.progress = undefined
    })))

  /** Returns the answer, or `undefined` if it does not arrive in time. Joins the parts of a long page. */
  private pagesOf({ most = Infinity, root }: Wish, { names, to }: PageRequest): Effect.Effect<PagesSent | undefined> {
    return Effect.gen({ self: this }, function*() {
      let sent = yield* this.ask(to, (id) => new PagesWanted(id, root, names))
      if (!(sent instanceof PartSent)) return sent
      const { id, length, name } = sent
      const parts: Array<Uint8Array> = []
      for (let offset = 0; sent instanceof PartSent;) {
        if (length > most || sent.bytes.length === 0 || !names.includes(name)) return new PagesSent(id, [], names)
        parts.push(sent.bytes)
        offset += sent.bytes.length
        this.partsArrived++
        if (offset >= length) return joined(id, name, parts)
        sent = undefined
        for (let attempt = 0; attempt < partAttempts && sent === undefined; attempt++) {
          sent = yield* this.ask(to, (next) => new PartWanted(next, root, name, offset))
        }
      }
      return sent
    })
  }

  private ask(to: NodeId, request: (id: number) => PageMessage): Effect.Effect<PagesSent | PartSent | undefined> {
    const id = this.requests++
    return Microtask.callback<PagesSent | PartSent>((resume) => {
      this.answers.set(id, (sent) => resume(Effect.succeed(sent)))
      this.patience.noteRequest(id, to)
      this.port.send(to, request(id))
    }).pipe(
      Effect.timeoutOrElse({ duration: this.patience.of(to), orElse: () => Effect.undefined }),
      Effect.ensuring(Effect.sync(() => void this.answers.delete(id)))
    )
  }
}

const sentence = ({ bytes, from, problem, totalBytes }: CatchUp): string =>
  `receives the state of ${from}: ${bytes} of at most ${totalBytes} bytes${problem === undefined ? "" : `; ${problem}`}`

/** Parts that make no page count as an absent one, so that another member is asked. */
const joined = (id: number, name: PageName, parts: ReadonlyArray<Uint8Array>): PagesSent => {
  const content = Buffer.concat(parts)
  const isPage = content.length >= 4 && 4 + nameBytes * content.readUInt32LE(0) <= content.length
  return isPage ? new PagesSent(id, [[name, pageOf(content)]], []) : new PagesSent(id, [], [name])
}

const readable = (pages: Pages | undefined, name: PageName, isChecked = false): Page | undefined => {
  try {
    if (pages?.has(name) !== true) return pages?.salvage?.orphan(name)
    if (isChecked) pages.read(name)
    return pages.readUnchecked(name)
  } catch (error) {
    if (error instanceof PageLost) return undefined
    throw error
  }
}

/** Exchanges pages while the Scope is open. */
export const make = (port: Port): Effect.Effect<PageExchange, never, Scope.Scope> =>
  Effect.gen(function*() {
    const exchange = new PageExchange(
      port,
      yield* Microtask.queue<Wanted>({ capacity: maxWaiting, strategy: "dropping" })
    )
    yield* Microtask.forkScoped(exchange.serving)
    return exchange
  })
