/** The key-value store as a sequential model. It shares no code with the store. */
import type { Event } from "../../../src/protocols/key-value/Changes.js"
import type { Entry } from "../../../src/protocols/key-value/Entries.js"
import type { Command, Result } from "../../../src/protocols/key-value/KeyValue.js"
import type { LeaseRequest } from "../../../src/protocols/key-value/Leases.js"
import type { Compare, Done, Transaction } from "../../../src/protocols/key-value/Transaction.js"
import type { Model } from "../judges/Ledger.js"

export class StoreState {
  readonly entries: Map<string, Entry>
  readonly leases: Map<number, { readonly ttl: number; readonly renewals: number }>
  /** The changes by the command that led to this state. */
  readonly events: Array<Event> = []
  /** Whether keys have revisions, which they do from the first transaction or lease on. */
  private isCounting: boolean

  constructor(before?: StoreState, private readonly revision = 0) {
    this.entries = new Map(before?.entries)
    this.leases = new Map(before?.leases)
    this.isCounting = before?.isCounting ?? false
  }

  list(prefix: string): ReadonlyArray<Entry> {
    return [...this.entries.keys()].filter((key) => key.startsWith(prefix)).sort().map((key) => this.entries.get(key)!)
  }

  /** A backup does not have the renewals. */
  restored(): StoreState {
    const state = new StoreState(this)
    for (const [lease, { ttl }] of state.leases) state.leases.set(lease, { ttl, renewals: 0 })
    return state
  }

  execute(command: Command): Result {
    const previous = this.entries.get(command.key)?.value
    const result = (more: Partial<Result> = {}) => ({ previous: undefined, applied: this.events.length > 0, ...more })
    switch (command._tag) {
      case "Put":
        this.put({ key: command.key, value: command.value })
        return result()
      case "Delete":
        this.delete(command.key)
        return result()
      case "CompareAndSet":
        if (previous === command.from) this.put({ key: command.key, value: command.to })
        return result({ previous })
      case "Transact":
        this.count()
        return result({ transacted: this.transact(command) })
      case "Lease":
        this.count()
        return result({ leased: this.lease(command.request) })
    }
  }

  private count(): void {
    if (this.isCounting) return
    this.isCounting = true
    const { entries, revision } = this
    for (const [key, entry] of entries) {
      entries.set(key, { ...entry, createRevision: revision, modRevision: revision, version: 1 })
    }
  }

  private put(entry: Entry): void {
    const { entries, revision } = this
    const { createRevision = revision, version = 0 } = entries.get(entry.key) ?? {}
    const details = { createRevision, modRevision: revision, version: version + 1 }
    entries.set(entry.key, this.isCounting ? { ...entry, ...details } : entry)
    this.events.push({ _tag: "Put", key: entry.key, value: entry.value })
  }

  private delete(key: string): boolean {
    const existed = this.entries.delete(key)
    if (existed) this.events.push({ _tag: "Delete", key })
    return existed
  }

  private transact({ compare = [], failure = [], success = [] }: Transaction): Result["transacted"] {
    const succeeded = compare.every((one) => this.holds(one))
    const operations = succeeded ? success : failure
    if (operations.some((one) => one._tag === "Put" && one.lease !== undefined && !this.leases.has(one.lease))) {
      return "LeaseNotFound"
    }
    const results = operations.map((operation): Done => {
      const { key } = operation
      if (operation._tag === "Get") return { _tag: "Get", key, entry: this.entries.get(key) }
      if (operation._tag === "Delete") return { _tag: "Delete", key, existed: this.delete(key) }
      this.put({ key, value: operation.value, lease: operation.lease, contentType: operation.contentType })
      return { _tag: "Put", key }
    })
    return { revision: this.revision, succeeded, results }
  }

  private holds({ is = "=", key, target, value }: Compare): boolean {
    const found = this.entries.get(key)?.[target] ?? (target === "value" ? undefined : 0)
    return found !== undefined &&
      { "=": found === value, "!=": found !== value, "<": found < value, ">": found > value }[is]
  }

  private lease(request: LeaseRequest): Result["leased"] {
    if (request._tag === "Grant") {
      this.leases.set(this.revision, { ttl: request.ttl, renewals: 0 })
      return { lease: this.revision, ttl: request.ttl, ended: [] }
    }
    const { lease } = request
    const held = this.leases.get(lease)
    if (held === undefined) return "LeaseNotFound"
    const { renewals, ttl } = held
    if (request._tag === "Renew") this.leases.set(lease, { ttl, renewals: renewals + 1 })
    if (request._tag === "Renew" || (request._tag === "Expire" && request.renewals !== renewals)) {
      return { lease, ttl, ended: [] }
    }
    const ended = this.list("").filter((entry) => entry.lease === lease).map(({ key }) => key)
    for (const key of ended) this.delete(key)
    this.leases.delete(lease)
    return { lease, ttl, ended }
  }
}

export const storeModel: Model<StoreState, Command, Result> = {
  initial: new StoreState(),
  step: (before, command, revision) => {
    const state = new StoreState(before, revision)
    return [state, state.execute(command)]
  },
  isInternal: (command) => command._tag === "Lease" && command.request._tag === "Expire"
}
