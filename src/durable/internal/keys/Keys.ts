/** The keys of messages in one partition. A message whose key has a row gets the answer in that row. */
import { createHash } from "node:crypto"
import { Ring } from "../../../actor/internal/Ring.js"
import { textOf } from "../errors.js"
import * as records from "../rows/records.js"
import { ordered, part } from "../rows/rowKeys.js"
import type { Delivery, Epoch, Row } from "../runtime/Epoch.js"

/** The right to execute a message with a key. Others with that key wait until it is released. */
export interface Claim {
  /** The name of the message, which is the same for each repetition. */
  readonly name: string
  readonly isDerived: boolean
  readonly rowsFor: (outcome: Uint8Array) => ReadonlyArray<Row>
  /** Call it when the rows are durable, or when the message is not executed. */
  readonly release: () => void
}

export class Keys {
  private readonly held = new Map<string, Ring<() => void>>()

  constructor(private readonly epoch: Epoch) {}

  /** Reads a row when no earlier reader of it is at work. */
  hold(
    table: "keys" | "dead_letters",
    key: string,
    use: (value: Uint8Array | undefined, release: () => void) => void
  ): void {
    const name = `${table}/${key}`
    const release = (): void => {
      const next = this.held.get(name)?.shift()
      if (next === undefined) this.held.delete(name)
      else next()
    }
    const read = () => this.epoch.get(table, key, (value) => use(value, release))
    const waiting = this.held.get(name)
    if (waiting !== undefined) return waiting.push(read)
    this.held.set(name, new Ring())
    read()
  }

  /** Answers a message whose key is known, and otherwise passes it on. */
  admit(
    actorKey: string,
    key: records.Key,
    message: records.Value,
    delivery: Delivery,
    onNew: (claim: Claim) => void
  ): void {
    const { epoch } = this
    const [{ layout }, { tag }] = [key, message]
    const name = `${actorKey}/${key.isDerived ? "d" : "k"}${part(key.text)}`
    const digest = createHash("sha256").update(message.bytes).digest("base64url").slice(0, 16)
    this.hold("keys", name, (value, release) => {
      if (value === undefined) {
        const { settings, tasks, unique } = epoch.site
        const rowsFor = (outcome: Uint8Array): ReadonlyArray<Row> => [
          { table: "keys", key: name, value: records.keyRow.encode({ layout, tag, digest, outcome }) },
          {
            table: "expiry",
            key: `${ordered(tasks.timeOfDay() + settings.keyLifetime)}/${unique()}`,
            value: records.expiryRow.encode(name)
          }
        ]
        return onNew({ name: `${name}/${digest}`, isDerived: key.isDerived, rowsFor, release })
      }
      release()
      let first: ReturnType<typeof records.keyRow.decode>
      try {
        first = records.keyRow.decode(value)
      } catch (error) {
        return epoch.decline(delivery, "Unsupported", `the answer to this key cannot be read: ${textOf(error)}`)
      }
      // the bytes of another Schema cannot be compared
      if (first.tag === tag && (first.layout !== layout || first.digest === digest)) {
        epoch.step([], [], delivery, first.outcome)
      } else {
        const detail = key.isDerived
          ? `an earlier run of the caller has made another ${tag} in this place; give each call a key of its own`
          : `the key ${JSON.stringify(key.text)} belongs to another ${first.tag}`
        epoch.decline(delivery, "KeyReused", detail)
      }
    })
  }
}
