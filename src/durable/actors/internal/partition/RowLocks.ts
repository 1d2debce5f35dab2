/** Lets the users of a row of one partition take turns. Each reads the row after the commit of the one before. */
import { Ring } from "../../../../actor/internal/Ring.js"
import type { Table } from "../../../../protocols/durable-actors/Rows.js"
import { invariant } from "../errors.js"
import type { Expiry } from "../runtime/Reads.js"
import type { Epoch } from "./Epoch.js"

interface Request {
  readonly table: Table
  readonly name: string
  /** Returns the rows to read, when the lock has been taken. An undefined key has no row. */
  readonly keys: () => ReadonlyArray<string | undefined>
  readonly expiry?: Expiry
}

type Use = (values: ReadonlyArray<Uint8Array | undefined>, release: () => void) => void

export class RowLocks {
  private readonly held = new Map<string, Ring<readonly [Request, Use]>>()

  constructor(private readonly epoch: Epoch) {}

  get size(): number {
    return this.held.size
  }

  hold(request: Request, use: Use): void {
    const waiting = this.held.get(lockOf(request))
    if (waiting === undefined) {
      this.held.set(lockOf(request), new Ring())
      return this.read(request, use)
    }
    const now = this.epoch.env.tasks.now()
    while ((waiting.peek()?.[0].expiry?.at ?? Infinity) <= now) waiting.shift()![0].expiry!.onExpired()
    waiting.push([request, use])
  }

  private release(request: Request): void {
    const { epoch } = this
    const { tasks } = epoch.env
    const next = this.held.get(lockOf(request))?.shift()
    if (next === undefined) this.held.delete(lockOf(request))
    else tasks.soon(() => epoch.isOpen && tasks.guard(() => this.read(...next), epoch))
  }

  private read(request: Request, use: Use): void {
    const { epoch } = this
    const { table } = request
    const keys = request.keys()
    const values = keys.map((): Uint8Array | undefined => undefined)
    let isHeld = true
    const release = (): void => {
      invariant(isHeld, "the lock of a row is released once")
      isHeld = false
      this.release(request)
    }
    let left = keys.filter((key) => key !== undefined).length
    const onExpired = (): void => {
      if (left < 0) return
      left = -1
      release()
      request.expiry!.onExpired()
    }
    const expiry = request.expiry && { at: request.expiry.at, onExpired }
    if (left === 0) use(values, release)
    for (const [i, key] of keys.entries()) {
      const onValue = (value: Uint8Array | undefined): void => {
        values[i] = value
        if (--left === 0) use(values, release)
      }
      if (key !== undefined) {
        epoch.env.reads.get({ key: { table, partition: epoch.partition, key }, reader: epoch, onValue, expiry })
      }
    }
  }
}

const lockOf = ({ name, table }: Request): string => `${table}/${name}`
