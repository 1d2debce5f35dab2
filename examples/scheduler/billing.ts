import { Context, Effect, Option } from "effect"
import { TransactionalStore, TwoPhaseCommit } from "synod"
import type { Task } from "./queue.ts"

type Stores = Record<"invoices" | "revenue", TransactionalStore.TransactionalStore>
export class Books extends Context.Service<Books, Stores>()("Books") {}

export const openBooks = Effect.all({
  invoices: TransactionalStore.makeReplicated({ name: "invoices" }),
  revenue: TransactionalStore.makeReplicated({ name: "revenue" })
})

/** Writes the invoice of a task and adds 5 cents to the revenue, or does neither. */
export const bill = ({ customer, id }: Task) =>
  Effect.gen(function*() {
    const { invoices, revenue } = yield* Books
    if (Option.isSome(yield* invoices.get(id))) return
    const outcome = yield* TwoPhaseCommit.run([
      TwoPhaseCommit.enlist(invoices, [
        { _tag: "Expect", key: id, value: undefined }, // aborts the transaction if the invoice exists
        { _tag: "Put", key: id, value: customer }
      ]),
      TwoPhaseCommit.enlist(revenue, [{ _tag: "Add", key: "cents", amount: 5 }])
    ])
    if (outcome._tag === "Aborted") return yield* new TwoPhaseCommit.TxAborted({ outcome })
  })

export const earnings = Effect.flatMap(Books, ({ revenue }) => revenue.get("cents")).pipe(
  Effect.map((cents) => Number(Option.getOrElse(cents, () => "0")))
)

/** The customer who was billed for a task. */
export const invoiceOf = (id: string) => Effect.flatMap(Books, ({ invoices }) => invoices.get(id))
