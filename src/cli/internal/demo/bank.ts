/**
 * The events of `synod demo bank`. Clients repeat each order with its key until it has an answer. So they know what each
 * account must hold in the end, and a last check compares that. Meanwhile auditors add up groups of accounts again and again.
 * The accounts of a group pay only each other, so their sum must be the same at every moment.
 */
import * as Effect from "effect/Effect"
import * as Prng from "../../../core/Prng.js"
import * as Durations from "../../../time/Durations.js"
import { type BankProcess, type Order, pausedBy, type Setup, start as startProcess } from "./bankProcess.js"

const opening = 100
const clients = 64
/** The number of transfers before, between and after the faults. */
const transfersInPhase = 500
/** A phase also waits for this many audits of each group on average, so that no fault goes by without one. */
const auditsInPhase = 2
const pauseMillis = 4_000
/** An audit locks one account after the other. So several small groups give more audits than a large one. */
const maxGroups = 8
const groupSize = 4
/** The clients that keep money moving in each group. More of them would only queue for its locks. */
const clientsOfGroup = 2

/** Accounts with consecutive numbers, which pay only each other. */
interface Group {
  readonly first: number
  readonly count: number
}

/** Returns the audited groups, and the accounts of all other clients. These need two, so a tiny bank is a single group. */
const divide = (accounts: number): { readonly audited: ReadonlyArray<Group>; readonly rest: Group } => {
  const length = Math.max(0, Math.min(maxGroups, Math.floor((accounts - 2) / groupSize)))
  const rest = { first: length * groupSize, count: accounts - length * groupSize }
  const groups = Array.from({ length }, (_, i) => ({ first: i * groupSize, count: groupSize }))
  return { audited: length === 0 ? [rest] : groups, rest }
}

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
  audits = 0
  wrongAudits = 0
  isClosing = false
  private turn = 0

  constructor(accounts: number, private readonly groups: number) {
    this.expected = Array.from({ length: accounts }, () => opening)
  }

  /** Repeats an order at the next process until it has an answer. */
  execute(order: Order): Effect.Effect<number> {
    return Effect.suspend(() => [...this.open][this.turn++ % this.open.size]!.execute(order)).pipe(
      Effect.flatMap((answer) => {
        if (answer !== null) return Effect.succeed(answer)
        this.repeated++
        return Effect.andThen(Durations.sleep(50), this.execute(order))
      })
    )
  }

  forAll(order: (account: string) => Order): Effect.Effect<ReadonlyArray<number>> {
    return Effect.forEach(this.expected, (_, i) => this.execute(order(String(i))), { concurrency: 256 })
  }

  private transfer(from: number, to: number, amount: number, key: string): Effect.Effect<number> {
    // a transaction has one part for each actor, so the only account of a bank books the difference
    if (from === to) return this.execute({ _tag: "Deposit", account: String(to), amount: 0, key })
    return this.execute({ _tag: "Transfer", from: String(from), to: String(to), amount, key })
  }

  client(seed: number, index: number, { count, first }: Group): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const random = Prng.make(seed, `client ${index}`)
      for (let n = 0; !this.isClosing; n++) {
        const [payer, distance] = [random.below(count), 1 + random.below(Math.max(1, count - 1))]
        const [from, to] = [first + payer, first + (payer + distance) % count]
        const moved = yield* this.transfer(from, to, 1 + random.below(60), `${index}.${n}`)
        this.expected[from]! -= moved
        this.expected[to]! += moved
        this.transfers++
      }
    })
  }

  auditor({ count, first }: Group, tell: Story["tell"]): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const accounts = Array.from({ length: count }, (_, i) => String(first + i))
      const right = count * opening
      while (!this.isClosing) {
        const sum = yield* this.execute({ _tag: "Audit", accounts })
        this.audits++
        if (sum !== right && ++this.wrongAudits === 1) {
          tell(`audit ${this.audits} finds ${sum} cents instead of ${right}`)
        }
      }
    })
  }

  get counts(): string {
    return `${this.transfers} transfers and ${this.audits} audits`
  }

  /** Waits for the transfers and audits of one phase. */
  readonly progress: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const [transfers, audits] = [this.transfers + transfersInPhase, this.audits + auditsInPhase * this.groups]
    while (this.transfers < transfers || this.audits < audits) yield* Durations.sleep(20)
  })
}

export const play = ({ accounts, seed, setups, tell }: Story, start = startProcess) =>
  Effect.gen(function*() {
    const { audited, rest } = divide(accounts)
    const auditedAccounts = audited.reduce((sum, { count }) => sum + count, 0)
    const bank = new Bank(accounts, audited.length)
    const [a, b, c] = yield* Effect.forEach(setups, start)
    yield* Effect.forEach([a!, b!, c!], ({ ready }) => ready, { concurrency: 3 })
    bank.open.add(a!).add(b!).add(c!)
    tell(`three processes share the accounts: ${a!.pid}, ${b!.pid} and ${c!.pid}`)
    yield* bank.forAll((account) => ({ _tag: "Deposit", account, amount: opening, key: "opening" }))
    tell(`${accounts} accounts have ${opening} cents each; ${clients} clients begin to transfer money in transactions`)
    tell(
      `${auditedAccounts} accounts pay only within groups of ${
        audited[0]!.count
      }; auditors read each group's sum again and again`
    )
    const faults = Effect.gen(function*() {
      yield* bank.progress
      bank.open.delete(b!)
      yield* b!.kill
      tell(`SIGKILL ends process ${b!.pid}, after ${bank.counts}`)
      yield* bank.progress
      tell(`the other two serve its accounts; it starts again`)
      const again = yield* start(setups[1]!)
      yield* again.ready
      bank.open.add(again)
      yield* bank.progress
      bank.open.delete(c!)
      tell(`${pausedBy} pauses process ${c!.pid}, after ${bank.counts}`)
      yield* c!.pause(pauseMillis)
      tell(`it continues, and still takes itself for the owner of its accounts`)
      bank.open.add(c!)
      yield* bank.progress
      bank.isClosing = true
    })
    const work = Array.from(
      { length: clients },
      (_, index) => bank.client(seed, index, audited[Math.floor(index / clientsOfGroup)] ?? rest)
    )
    const audits = audited.map((group) => bank.auditor(group, tell))
    yield* Effect.all([faults, ...audits, ...work], { concurrency: "unbounded" })
    tell(`checking each account after ${bank.counts}`)
    // each transfer has its answer, so no money is on its way
    const balances = yield* bank.forAll((account) => ({ _tag: "Balance", account }))
    return {
      accounts,
      transfers: bank.transfers,
      repeatedOrders: bank.repeated,
      deposited: accounts * opening,
      total: balances.reduce((sum, balance) => sum + balance, 0),
      wrongAccounts: balances.filter((balance, i) => balance !== bank.expected[i]).length,
      auditedAccounts,
      audits: bank.audits,
      wrongAudits: bank.wrongAudits
    }
  })

type Report = Effect.Success<ReturnType<typeof play>>

/** Returns what makes the demo a failure, or undefined if everything held. */
export const complaint = ({ audits, deposited, total, wrongAccounts, wrongAudits }: Report): string | undefined => {
  if (wrongAccounts > 0) return `${wrongAccounts} accounts are wrong: ${total} of ${deposited} cents`
  return wrongAudits > 0 ? `${wrongAudits} of ${audits} audits found a wrong sum` : undefined
}
