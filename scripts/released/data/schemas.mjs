// Crashed data of a machine that has had two Schemas and two versions. A third Schema also reads them.
// Each Schema has another order of fields, so the bytes need their stored description.
import { Effect, Schema } from "effect"
import { deepStrictEqual } from "node:assert"
import { cpSync } from "node:fs"
import { it } from "node:test"
import { MultiPaxos, Raft, ReplicatedStateMachine } from "synod"
import { dataOf, onDisk, plain, small, within } from "./support.mjs"

const { path, recorded } = dataOf("5916967")

class Address extends Schema.Class("Address")({ city: Schema.String, floor: Schema.NullOr(Schema.Int) }) {}
const Tree = Schema.Struct({ name: Schema.String, parts: Schema.Array(Schema.suspend(() => Tree)) })
const details = {
  cents: Schema.Int.pipe(Schema.brand("Cents")),
  rate: Schema.Number,
  serial: Schema.BigIntFromString,
  price: Schema.BigDecimal,
  opened: Schema.Date,
  seen: Schema.DateTimeUtc,
  term: Schema.Duration,
  owner: Schema.Option(Address),
  limits: Schema.HashMap(Schema.String, Schema.Int),
  cards: Schema.ReadonlyMap(Schema.Int, Schema.Uint8Array),
  labels: Schema.ReadonlySet(Schema.String),
  place: Schema.Tuple([Schema.Number, Schema.Number]),
  tree: Tree,
  extra: Schema.Unknown,
  note: Schema.optional(Schema.String)
}
const reversed = (fields) => Object.fromEntries(Object.entries(fields).toReversed())
const currency = Schema.String.pipe(Schema.withDecodingDefaultType(Effect.succeed("EUR")))

const ledgerOf = (release) => {
  const Account = Schema.Struct(
    [
      { ...details, kind: Schema.Literals(["private", "business"]) },
      { currency, kind: Schema.Literals(["charity", "business", "private"]), ...reversed(details) },
      {
        kind: Schema.Literals(["business", "state", "private", "charity"]),
        ...details,
        currency,
        closed: Schema.optional(Schema.Date)
      }
    ][release - 1]
  )
  const Open = Schema.TaggedStruct("Open", { id: Schema.String, account: Account })
  const Pay = Schema.TaggedStruct(
    "Pay",
    release === 2 ? { cents: Schema.Int, id: Schema.String } : { id: Schema.String, cents: Schema.Int }
  )
  const Close = Schema.TaggedStruct("Close", { id: Schema.String })
  const apply = ({ accounts, fees }, command, version) => {
    if (command._tag === "Open") return [{ accounts: { ...accounts, [command.id]: command.account }, fees }, 0]
    const { [command.id]: account, ...others } = accounts
    if (command._tag === "Close") return [{ accounts: others, fees }, account.cents]
    const cents = account.cents + command.cents
    return [
      { accounts: { ...accounts, [command.id]: { ...account, cents } }, fees: fees + (version >= 2 ? 1 : 0) },
      cents
    ]
  }
  return class extends ReplicatedStateMachine.Tag()("ledger", {
    command: Schema.Union([[Open, Pay], [Close, Pay, Open], [Pay, Open, Close]][release - 1]),
    result: release === 1 ? Schema.Int : Schema.NullOr(Schema.Number),
    state: Schema.Struct({ accounts: Schema.Record(Schema.String, Account), fees: Schema.Int }),
    initial: { accounts: {}, fees: 0 },
    version: Math.min(release, 2),
    apply
  }) {}
}

const stateOf = (ledger) => ledger.read((state, revision) => plain({ state, revision }))
const readAndPay = (ledger) => Effect.tap(stateOf(ledger), ledger.propose({ _tag: "Pay", id: "account 0", cents: 0 }))

for (const [name, algorithm] of [["schemas-raft", Raft], ["schemas-multi-paxos", MultiPaxos]]) {
  it(name, async () => {
    const using = (Ledger, folder, act) => {
      const consensus = algorithm.layer({ ...small, snapshotEvery: 64, checkpointBytes: 1_048_576 })
      return within(onDisk(Ledger.layer, consensus, folder), Effect.flatMap(Ledger, act))
    }
    const { revision, state } = recorded[name]
    const copy = path(`${name}-copy`)
    cpSync(path(name), copy, { recursive: true })
    deepStrictEqual(await using(ledgerOf(2), path(name), stateOf), { revision, state })
    deepStrictEqual(await using(ledgerOf(3), copy, readAndPay), { revision, state })
    const later = { revision: revision + 1, state: { ...state, fees: state.fees + 1 } }
    deepStrictEqual(await using(ledgerOf(3), copy, stateOf), later)
  })
}
