/**
 * The events of `synod demo bank`. Clients repeat each order with its key until it has an answer. So they know what each
 * account must hold in the end, and the audit compares that.
 */
import * as Effect from "effect/Effect"
import * as Prng from "../../../core/Prng.js"
import * as Durations from "../../../time/Durations.js"
import { type BankProcess, type Order, pausedBy, type Setup, start } from "./bankProcess.js"

const opening = 100
const clients = 64
/** The number of transfers before, between and after the faults. */
const transfersInPhase = 500
const pauseMillis = 4_000
const auditMillis = 20_000

export interface Story {
  readonly setups: ReadonlyArray<Setup>
  readonly accounts: number
  readonly seed: number
  readonly tell: (line: string) => void
}

class Bank {
  /** The processes that clients use. */
  readonly open = new Set<BankProcess>()
  readonly expected: Array<number>
  transfers = 0
  repeated = 0
  isClosing = false
  private turn = 0

  constructor(readonly accounts: number) {
    this.expected = Array.from({ length: accounts }, () => opening)
  }

  /** Repeats an order at the next process until it has an answer. */
  execute(order: Order): Effect.Effect<number> {
    return Effect.suspend(() => [...this.open][this.turn++ % this.open.size]!.execute(order)).pipe(
      Effect.flatMap((answer) => {
        if (answer !== null) return Effect.succeed(answer)
        this.repeated++
        return Effect.zipRight(Durations.sleep(50), this.execute(order))
      })
    )
  }

  forAll(order: (account: string) => Order): Effect.Effect<ReadonlyArray<number>> {
    return Effect.forEach(this.expected, (_, i) => this.execute(order(String(i))), { concurrency: 256 })
  }

  client(seed: number, index: number): Effect.Effect<void> {
    return Effect.gen(this, function*() {
      const random = Prng.make(seed, `client ${index}`)
      for (let n = 0; !this.isClosing; n++) {
        const [from, to, amount] = [random.below(this.accounts), random.below(this.accounts), 1 + random.below(60)]
        const moved = yield* this.execute({ account: String(from), to: String(to), amount, key: `${index}.${n}` })
        this.expected[from]! -= moved
        this.expected[to]! += moved
        this.transfers++
      }
    })
  }

  /** Waits for the transfers of one phase. */
  readonly progress: Effect.Effect<void> = Effect.gen(this, function*() {
    const goal = this.transfers + transfersInPhase
    while (this.transfers < goal) yield* Durations.sleep(20)
  })
}

export const play = ({ accounts, seed, setups, tell }: Story) =>
  Effect.gen(function*() {
    const bank = new Bank(accounts)
    const [a, b, c] = yield* Effect.forEach(setups, start)
    yield* Effect.forEach([a!, b!, c!], ({ ready }) => ready, { concurrency: 3 })
    bank.open.add(a!).add(b!).add(c!)
    tell(`three processes share the accounts: ${a!.pid}, ${b!.pid} and ${c!.pid}`)
    yield* bank.forAll((account) => ({ account, amount: opening, key: "opening" }))
    tell(`${accounts} accounts have ${opening} cents each; ${clients} clients begin to transfer money`)
    const faults = Effect.gen(function*() {
      yield* bank.progress
      bank.open.delete(b!)
      yield* b!.kill
      tell(`SIGKILL ends process ${b!.pid}, after ${bank.transfers} transfers`)
      yield* bank.progress
      tell(`the other two serve its accounts; it starts again`)
      const again = yield* start(setups[1]!)
      yield* again.ready
      bank.open.add(again)
      yield* bank.progress
      bank.open.delete(c!)
      tell(`${pausedBy} pauses process ${c!.pid}, after ${bank.transfers} transfers`)
      yield* c!.pause(pauseMillis)
      tell(`it continues, and still takes itself for the owner of its accounts`)
      bank.open.add(c!)
      yield* bank.progress
      bank.isClosing = true
    })
    const work = Array.from({ length: clients }, (_, index) => bank.client(seed, index))
    yield* Effect.all([faults, ...work], { concurrency: "unbounded" })
    tell(`auditing each account after ${bank.transfers} transfers`)
    const elapsed = yield* Durations.makeStopwatch
    const wrongIn = (balances: ReadonlyArray<number>) => balances.filter((n, i) => n !== bank.expected[i]).length
    // the last transfers may still be on their way to their receivers
    const balances = yield* Effect.repeat(bank.forAll((account) => ({ account, amount: 0 })), {
      until: (balances) => wrongIn(balances) === 0 || elapsed() > auditMillis
    })
    return {
      accounts,
      transfers: bank.transfers,
      repeatedOrders: bank.repeated,
      deposited: accounts * opening,
      total: balances.reduce((sum, balance) => sum + balance, 0),
      wrongAccounts: wrongIn(balances)
    }
  })
