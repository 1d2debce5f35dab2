/** The shipped objects by their `--model` names, with the operations that each accepts. */
import * as Collections from "../Collections.js"
import type { Input } from "../importers/Source.js"
import * as Locks from "../Locks.js"
import type { Specification, Value } from "../Specification.js"
import * as Specifications from "../Specification.js"
import { wholeSet, type WholeSetInput } from "./wholeSet.js"

export interface Shipped<S, I extends Input> {
  /**
   * Creates the specification. `initial` is the initial value of the format. Containers, counters and locks ignore it
   * and start empty.
   */
  readonly specification: (initial: Value) => Specification<S, I, Value>
  readonly accepts: (input: Input) => input is I
  /** Describes the accepted operations, for error messages. */
  readonly expected: string
  /** The object returns plain numbers, so its results must be below 2^53. */
  readonly isBounded?: true
}

type PlainInput = Exclude<Specifications.RegisterInput, { readonly _tag: "Cas" }>

const register: Shipped<Value, PlainInput> = {
  specification: (initial) => Specifications.register({ initial }),
  accepts: (input): input is PlainInput => input._tag === "Read" || input._tag === "Write",
  expected: "read or write, all with a key or none (model register; cas-register has cas)"
}

const casRegister: Shipped<Value, Specifications.RegisterInput> = {
  specification: (initial) => Specifications.casRegister({ initial }),
  accepts: (input): input is Specifications.RegisterInput => !("key" in input) && input._tag !== "Txn",
  expected: "read, write or cas, all with a key or none (model cas-register)"
}

/** Registers by key, for histories whose operations have keys. Each key is an independent object. */
const registers: Shipped<Value, Specifications.KeyValueInput> = {
  specification: (initial) => Specifications.keyValue({ initial }),
  accepts: (input): input is Specifications.KeyValueInput => input._tag === "Get" || input._tag === "Put",
  expected: "read or write, all with a key or none (model register; cas-register has cas)"
}

const casRegisters: Shipped<Value, Specifications.KeyValueInput> = {
  ...registers,
  accepts: (input): input is Specifications.KeyValueInput =>
    input._tag === "Get" || input._tag === "Put" || (input._tag === "Cas" && "key" in input),
  expected: "read, write or cas, all with a key or none (model cas-register)"
}

const kv: Shipped<Value, Specifications.KeyValueInput> = {
  specification: (initial) => Specifications.keyValue({ initial }),
  accepts: (input): input is Specifications.KeyValueInput => {
    switch (input._tag) {
      case "Get":
      case "Put":
      case "Delete":
        return true
      case "Append":
        return typeof input.value === "string"
      case "Cas":
        return "key" in input
      default:
        return false
    }
  },
  expected: "get, put, append of a string, delete or cas with a key (model kv)"
}

const queue: Shipped<ReadonlyArray<Collections.Item>, Collections.QueueInput> = {
  specification: () => Collections.queue(),
  accepts: (input): input is Collections.QueueInput => input._tag === "Enqueue" || input._tag === "Dequeue",
  expected: "enqueue or dequeue (model queue)"
}

const stack: Shipped<ReadonlyArray<Collections.Item>, Collections.StackInput> = {
  specification: () => Collections.stack(),
  accepts: (input): input is Collections.StackInput => input._tag === "Push" || input._tag === "Pop",
  expected: "push or pop (model stack)"
}

const priorityQueue: Shipped<ReadonlyArray<number>, Collections.PriorityQueueInput> = {
  specification: () => Collections.priorityQueue(),
  accepts: (input): input is Collections.PriorityQueueInput => input._tag === "Insert" || input._tag === "Take",
  expected: "insert or take (model priority-queue)",
  isBounded: true
}

const set: Shipped<boolean, Collections.SetInput> = {
  specification: () => Collections.set(),
  accepts: (input): input is Collections.SetInput =>
    input._tag === "Add" || input._tag === "Remove" || input._tag === "Contains",
  expected: "add, remove or contains (model set)"
}

const setWithReads: Shipped<bigint, WholeSetInput> = {
  specification: wholeSet,
  accepts: (input): input is WholeSetInput => input._tag === "Members" || set.accepts(input),
  expected: "add, remove, contains or members (model set)"
}

const counter: Shipped<number, Collections.CounterInput> = {
  specification: () => Collections.counter(),
  accepts: (input): input is Collections.CounterInput => input._tag === "Increment" || input._tag === "Count",
  expected: "increment or count (model counter)",
  isBounded: true
}

const log: Shipped<ReadonlyArray<Value>, Collections.LogInput> = {
  specification: () => Collections.log(),
  accepts: (input): input is Collections.LogInput =>
    input._tag === "Append" || input._tag === "Entry" || input._tag === "Length" || input._tag === "Entries",
  expected: "append, entry, length or entries (model log)"
}

const locks = (
  name: string,
  specification: () => Specification<Locks.LockState, Locks.LockInput, Value>
): Shipped<Locks.LockState, Locks.LockInput> => ({
  specification,
  accepts: (input): input is Locks.LockInput => input._tag === "Acquire" || input._tag === "Release",
  expected: `acquire or release (model ${name})`,
  isBounded: true
})

const lock = locks("lock", Locks.lock)
const reentrantLock = locks("reentrant-lock", Locks.reentrantLock)
const fencedLock = locks("fenced-lock", Locks.fencedLock)

export const models = [
  "register",
  "cas-register",
  "kv",
  "queue",
  "stack",
  "priority-queue",
  "set",
  "counter",
  "log",
  "lock",
  "reentrant-lock",
  "fenced-lock"
] as const

export type ModelName = typeof models[number]

/**
 * Calls `use` with the model of this name. Each model has its own types of states and inputs, which the callback
 * infers. `hasKeys` tells whether the operations of the history have keys.
 */
export const withModel = <A>(
  name: ModelName,
  hasKeys: boolean,
  use: <S, I extends Input>(object: Shipped<S, I>) => A,
  readsMembers = false
): A => {
  switch (name) {
    case "register":
      return hasKeys ? use(registers) : use(register)
    case "cas-register":
      return hasKeys ? use(casRegisters) : use(casRegister)
    case "kv":
      return use(kv)
    case "queue":
      return use(queue)
    case "stack":
      return use(stack)
    case "priority-queue":
      return use(priorityQueue)
    case "set":
      return readsMembers ? use(setWithReads) : use(set)
    case "counter":
      return use(counter)
    case "log":
      return use(log)
    case "lock":
      return use(lock)
    case "reentrant-lock":
      return use(reentrantLock)
    case "fenced-lock":
      return use(fencedLock)
  }
}
