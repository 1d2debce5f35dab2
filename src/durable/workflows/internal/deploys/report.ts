/** What the check of a deploy has found. Each list has a limit, and the counts go on beyond it. */
import { executionIdIn, workflowIn } from "../execution/data.js"
import type { Objection } from "./replay.js"

/**
 * @since 0.5.0
 * @category models
 */
export interface CheckReport {
  /**
   * - `Safe`: each open execution was replayed, and can continue with this release.
   * - `Unsafe`: a version is missing, or an execution would be blocked or diverted.
   * - `Incomplete`: nothing of that was found, but some executions were not checked, or the store is new.
   */
  readonly _tag: "Safe" | "Unsafe" | "Incomplete"
  /** The whole report as text. */
  readonly message: string
  /** Each open execution that the check has found counts in `open`, and in one of the others. */
  readonly counts: {
    readonly open: number
    readonly passed: number
    readonly blocked: number
    readonly diverted: number
    readonly unchecked: number
  }
  /** The versions that open executions need. */
  readonly versions: ReadonlyArray<
    { readonly workflow: string; readonly version: number; readonly open: number; readonly isMissing: boolean }
  >
  /** The patches for which open executions take the earlier path, or would with this release. */
  readonly patches: ReadonlyArray<{ readonly workflow: string; readonly patch: string; readonly open: number }>
  /** The signals that open executions hold, and have not read. */
  readonly signals: ReadonlyArray<{ readonly workflow: string; readonly signal: string; readonly open: number }>
  /** The first `maxFindings` executions of each kind that have not passed. */
  readonly findings: ReadonlyArray<{
    readonly kind: "blocked" | "diverted" | "unchecked"
    readonly workflow: string
    readonly executionId: string
    readonly cause: string
  }>
  /** Why the counts or the lists may lack something. */
  readonly gaps: ReadonlyArray<string>
}

/** Maximum number of versions, of patches, and of signals. */
const maxNames = 1_000

const kinds = ["blocked", "diverted", "unchecked"] as const

/** Counts the open executions for each value of some fields. */
class Counts<A extends { readonly open: number }> {
  private readonly all = new Map<string, A>()

  constructor(private readonly what: string, private readonly gaps: Set<string>) {}

  add(fields: Omit<A, "open">): void {
    const key = JSON.stringify(fields)
    const open = (this.all.get(key)?.open ?? 0) + 1
    if (open > 1 || this.all.size < maxNames) this.all.set(key, { ...fields, open } as A) // it has all fields
    else this.gaps.add(`open executions have more than ${maxNames} ${this.what}, and the others are not listed`)
  }

  get sorted(): ReadonlyArray<A> {
    return [...this.all].sort(([a], [b]) => a < b ? -1 : 1).map(([, one]) => one)
  }
}

export class Tally {
  readonly gaps = new Set<string>()
  private readonly counts = { passed: 0, blocked: 0, diverted: 0, unchecked: 0 }
  readonly versions = new Counts<CheckReport["versions"][number]>("versions", this.gaps)
  readonly patches = new Counts<CheckReport["patches"][number]>("patches", this.gaps)
  readonly signals = new Counts<CheckReport["signals"][number]>("unread signals", this.gaps)
  private readonly findings: Array<CheckReport["findings"][number]> = []

  constructor(private readonly maxFindings: number) {}

  add(actorId: string, objection: Objection | undefined): void {
    const count = ++this.counts[objection?.kind ?? "passed"]
    if (objection === undefined || count > this.maxFindings) return
    this.findings.push({
      kind: objection.kind,
      cause: objection.cause,
      workflow: workflowIn(actorId),
      executionId: executionIdIn(actorId)
    })
  }

  get report(): CheckReport {
    const { blocked, diverted, passed, unchecked } = this.counts
    const counts = { open: passed + blocked + diverted + unchecked, ...this.counts }
    const gaps = [...this.gaps]
    const versions = this.versions.sorted
    const patches = this.patches.sorted
    const signals = this.signals.sorted
    const findings = kinds.flatMap((kind) => this.findings.filter((one) => one.kind === kind))
    const _tag = blocked + diverted > 0 ? "Unsafe" : unchecked + gaps.length > 0 ? "Incomplete" : "Safe"
    const message = [
      `${_tag}: ${counts.open} open, ${passed} passed, ${blocked} blocked, ${diverted} diverted, ${unchecked} unchecked`,
      ...gaps,
      ...signals.map(({ open, signal, workflow }) =>
        `the signal ${JSON.stringify(signal)} of ${workflow}: ${open} unread`
      ),
      ...versions.map(({ isMissing, open, version, workflow }) =>
        `version ${version} of ${workflow}: ${open} open${isMissing ? ", and this release lacks it" : ""}`
      ),
      ...patches.map(({ open, patch, workflow }) =>
        `the patch ${JSON.stringify(patch)} of ${workflow}: ${open} on the earlier path`
      ),
      ...findings.map(({ cause, executionId, kind, workflow }) => `${kind}: ${workflow}/${executionId}: ${cause}`),
      ...kinds.filter((kind) => counts[kind] > this.maxFindings)
        .map((kind) => `${kind}: ${counts[kind] - this.maxFindings} more (maxFindings)`)
    ].join("\n")
    return { _tag, message, counts, versions, patches, signals, findings, gaps }
  }
}
