/**
 * Decides which pages of a fetch are requested from which member.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { PageName } from "../../../../core/Pages.js"
import type { PageFetch } from "./PageFetch.js"
import type { PagesSent } from "./pageMessages.js"

/** Maximum number of simultaneous requests, which limits the pages in transit to 2 MiB. */
const maxRequests = 8
const leastNames = 4
const mostNames = 128

export interface PageRequest {
  readonly to: NodeId
  readonly names: ReadonlyArray<PageName>
}

export class PageRequests {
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
    const room = maxRequests - this.open
    if (room === 0) return []
    const rank = (member: NodeId) => this.silent.has(member) ? 2 : member === from ? 0 : 1
    const members = reachable.toSorted((a, b) => rank(a) - rank(b))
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
