/**
 * One pass over the pages of a repair of many: its preview, or the repair. It says what to ask for and when, and sums up the
 * answers. The command and the inspector share it, so it imports only types.
 *
 * Other items may have come to match the filter since the preview. So the repair first looks at each page, and then names those
 * on it that the preview has shown.
 */
import type { RepairItem, RepairPage } from "./repairs.js"

/** The repairs of one second. */
export const defaultRate = 50

/** A pass remembers the key of each item. */
const maxItems = 1_000_000
const maxPageSize = 100
const maxGroups = 20
const maxExamples = 3

export interface Group {
  readonly text: string
  readonly count: number
  readonly examples: ReadonlyArray<Pick<RepairItem, "key" | "name" | "type">>
}

export interface Tally extends Readonly<Record<RepairItem["outcome"], number>> {
  /** How many of the skipped ones have got this repair before. */
  readonly needAgain: number
  /** How many of them no longer need it. */
  readonly needless: number
  /** The causes of those that are not skipped, and how they restart. */
  readonly causes: ReadonlyArray<Group>
  readonly plans: ReadonlyArray<Group>
  /** Why the others are skipped or unknown. */
  readonly reasons: ReadonlyArray<Group>
}

class Groups {
  private readonly byId = new Map<string, Group>()

  add(id: string, text: string, { key, name, type }: RepairItem): void {
    const hasRoom = this.byId.has(id) || this.byId.size < maxGroups
    const place = hasRoom ? id : ""
    const group = this.byId.get(place) ?? { text: hasRoom ? text : "(others)", count: 0, examples: [] }
    const examples = [...group.examples, { type, name, key }].slice(0, maxExamples)
    this.byId.set(place, { ...group, count: group.count + 1, examples })
  }

  get largestFirst(): ReadonlyArray<Group> {
    return [...this.byId.values()].sort((a, b) => b.count - a.count)
  }
}

export class RepairPass {
  private readonly counts = { ready: 0, repaired: 0, skipped: 0, unknown: 0, needAgain: 0, needless: 0 }
  private readonly causes = new Groups()
  private readonly plans = new Groups()
  private readonly reasons = new Groups()
  private cursor: string | undefined
  /** The outcome of each item that it has counted, by its key. */
  private readonly outcomes = new Map<string, RepairItem["outcome"]>()
  private only: ReadonlyArray<string> = []
  /** The first page of the preview sets these. They leave out what has come later. */
  previewedAt: number | undefined
  private upTo: number | undefined
  private isFixed = false
  isDone = false

  /** A pass with a `rate` repairs what its `preview` has shown. One without is a preview. */
  constructor(private readonly rate?: number, private readonly preview?: RepairPass) {
    this.previewedAt = preview?.previewedAt
    this.upTo = preview?.upTo
  }

  /** The fields of the next request. */
  get request() {
    const { cursor, only, previewedAt, rate, upTo } = this
    return {
      preview: rate === undefined,
      previewedAt,
      ...upTo !== undefined && { upTo },
      ...this.preview?.isFixed === false && { only },
      cursor,
      limit: Math.min(maxPageSize, Math.ceil(rate ?? Infinity))
    }
  }

  /**
   * Takes an answer that has taken `millis`. Returns the items that it has settled, and the milliseconds until the next request.
   * A preview of too many items throws a `RangeError`.
   */
  take(page: RepairPage, millis: number): { readonly items: ReadonlyArray<RepairItem>; readonly pause: number } {
    const { outcomes, preview, rate } = this
    this.previewedAt ??= page.time
    this.upTo ??= page.upTo
    this.isFixed = page.isFixed === true
    const fresh = page.items.filter(({ key }) => !outcomes.has(key)).map((item): RepairItem =>
      item.outcome === "ready" && preview?.outcomes.get(item.key) === "skipped"
        ? { ...item, outcome: "skipped", detail: "the preview has skipped it" }
        : item
    )
    const isOpen = ({ outcome }: RepairItem) => rate !== undefined && outcome === "ready"
    const items = fresh.filter((item) => !isOpen(item))
    for (const item of items) this.count(item)
    if (rate === undefined && outcomes.size > maxItems) {
      throw new RangeError(
        `more than ${maxItems} match, so nothing has changed. Repair them in parts, with more filters`
      )
    }
    this.only = fresh.filter(isOpen).map(({ key }) => key).filter((key) => preview?.outcomes.get(key) === "ready")
    if (this.only.length === 0) {
      this.cursor = page.cursor ?? undefined
      this.isDone = page.cursor === null
    }

    const changes = items.filter(({ outcome }) => outcome !== "skipped").length
    return { items, pause: rate === undefined || this.isDone ? 0 : Math.max(0, 1_000 * changes / rate - millis) }
  }

  get tally(): Tally {
    const { causes, counts, plans, reasons } = this
    return { ...counts, causes: causes.largestFirst, plans: plans.largestFirst, reasons: reasons.largestFirst }
  }

  private count(item: RepairItem): void {
    const { cause, causeId, detail, isNeedless, key, needsAgain, outcome } = item
    this.outcomes.set(key, outcome)
    this.counts[outcome]++
    if (isNeedless === true) this.counts.needless++
    if (needsAgain) this.counts.needAgain++
    if (outcome === "skipped" || outcome === "unknown") {
      return this.reasons.add(detail ?? outcome, detail ?? outcome, item)
    }
    this.causes.add(causeId ?? "none", cause ?? "no failure", item)
    if (detail !== null) this.plans.add(detail, detail, item)
  }
}
