/** A command that leaves a field outside of the Schema fails, unless its log is from a release that dropped such fields. */
import { expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import { Batch, Thrown } from "synod/services/consensus/internal/replica/batch"
import { batched } from "synod/services/consensus/internal/replica/batchMachine"
import { sequenceAfter } from "synod/services/consensus/internal/replica/sequences"
import { machine } from "synod/services/ReplicatedStateMachine"

const Address = Schema.Struct({ street: Schema.String, flat: Schema.String })
const customer = machine("customer", {
  command: Address,
  result: Schema.String,
  state: Schema.Struct({ address: Schema.Struct({ street: Schema.String }) }),
  initial: { address: { street: "" } },
  apply: (_, address) => [{ address }, "moved"]
})

const applyAt = (sequence) => {
  const { apply, initial } = batched(customer)
  const command = { street: "Mill Lane 4", flat: "3b" }
  const batch = new Batch([command], Codec.encodeSync(customer.command, command), () => [command])
  const { result, state } = apply(initial, batch, 1, {}, sequence)
  return [state.state.address, result.results[0]]
}

it.each(["skipped", "required"])("a new command fails if its vote is %s, and changes nothing", (vote) => {
  expect(applyAt(sequenceAfter(0, true, vote))).toEqual([{ street: "" }, expect.any(Thrown)])
})

it.each([4, 5, 6])("a stored command of kind %i replays with its old result", (kind) => {
  expect(applyAt(kind * 2 ** 44)).toEqual([{ street: "Mill Lane 4" }, "moved"])
})
