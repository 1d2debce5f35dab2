/** Continues a task until it waits or ends. All that it does in between concerns nobody else, so it is a part of one move. */
import type { Tagged } from "../../../../actor/internal/types.js"
import { lastingMark } from "../../../../durable/actors/internal/runtime/Mode.js"
import { show } from "../../../story/text.js"
import { Restart } from "../Application.js"
import {
  type Address,
  type Call,
  earlierFailuresOf,
  type End,
  type Entry,
  isDetached,
  messagesOf,
  type Output,
  type Packed,
  type Question,
  type Run,
  unpack
} from "../tasks/Task.js"
import { type Cells, keyOf, laneOf, type Pending, rowOf, type Send, type Source, type Task } from "./cells.js"
import { timeFor } from "./clock.js"
import type { Move } from "./Move.js"
import { beginRead, endRead } from "./queries.js"

export const outside = "the service"

export const ownerOf = ({ input }: Task): Address | string => input._tag === "Client" ? input.name : input.actor

export const senderOf = (source: Source | undefined): Address | string | undefined => {
  if (source?._tag === "Part") return source.from
  if (source?._tag !== "Send") return source?._tag === "Call" ? source.pending.from : undefined
  return source.send.letter === undefined ? source.from : source.send.letter.sender ?? "an operator"
}

export const messageOf = ({ application }: Move, { type: name }: Address, message: Packed): Tagged => {
  const { type } = application.types.get(name)!
  return type.read("message", unpack(type, message), undefined) as Tagged // it is a message class
}

export const textOfCall = (move: Move, call: Call): string =>
  (call.parts === undefined ? "" : "a transaction of ") +
  messagesOf(call).map(({ message, to }) => `${show(messageOf(move, to, message))} to ${keyOf(to)}`).join(" and ")

export const waitsOf = ({ runner }: Pick<Move, "runner">, { input, tape }: Task): Run["waits"] =>
  tape === undefined ? [] : runner.run(input, tape).waits

/** Only an attempt can have reached its end and still be a task. */
export const endOf = ({ runner }: Move, { input, tape }: Task): End | undefined => tape && runner.run(input, tape).end

export const update = (move: Move, name: string, change: Partial<Task>): Task => {
  const task = { ...move.get("task", name)!, ...change }
  move.set("task", name, task)
  return task
}

export const setQueue = (move: Move, from: Address, to: Address, queue: ReadonlyArray<Send>): void =>
  move.set("sends", laneOf(from, to), queue.length === 0 ? undefined : { from, to, queue })

export const queueOf = (move: Move, from: Address | string, to: Address): ReadonlyArray<Send> =>
  typeof from === "string" ? [] : move.get("sends", laneOf(from, to))?.queue ?? []

export const stallOf = (move: Move, actor: Address): Cells["stalled"] | undefined =>
  move.application.outwardTypes.includes(actor.type) ? move.get("stalled", keyOf(actor)) : undefined

/** Notes that the attempt of a job, or the retry of a reminder, has changed something. */
export const noteEffect = (move: Move, name: string): void => {
  const input = move.get("task", name)?.input
  if (
    input?._tag === "Job" || (input?._tag === "Step" && input.item._tag === "Reminder" && earlierFailuresOf(input) > 0)
  ) update(move, name, { hasEffect: true })
}

const newName = (move: Move, task: Task): string => {
  const owner = ownerOf(task)
  const name = typeof owner === "string" ? owner : `${owner.type}/${owner.id}`
  return `${name}#${move.count(`names ${name}`)}`
}

export const identityOf = (move: Move, name: string): string => {
  const task = move.get("task", name)!
  return task.identity ?? update(move, name, { identity: newName(move, task) }).identity!
}

const answerTo = (move: Move, name: string, question: Question, tape: ReadonlyArray<Entry>): Entry => {
  const task = move.get("task", name)!
  switch (question._tag) {
    case "Time":
      return timeFor(move, name, task, tape)
    case "Id":
      move.deed(name, "generates a random id")
      return newName(move, task)
    case "JobKey":
      move.deed(name, `its key is ${show(identityOf(move, name))}`)
      return identityOf(move, name)
    case "Attempt":
      return (update(move, name, { readsAttempt: true }).failures ?? 0) + 1
    case "Choice": {
      const [index, text] = move.choose([...question.texts.entries()])
      move.label += ` ${index}`
      move.isOptional ||= index > 0 && question.texts[0] === "" // a service need not ever fail
      const isOwn = /^(draws|gets) /.test(text) || task.input._tag === "Client"
      if (text !== "") move.deed(name, isOwn ? text : `${outside} ${text}`)
      return index
    }
  }
}

const apply = (move: Move, name: string, output: Output): void => {
  if (output._tag === "Slept") return move.reach(move.now + output.millis)
  const [{ input }, { outwardTypes }] = [move.get("task", name)!, move.application]
  if (input._tag === "Step" && !outwardTypes.includes(input.actor.type)) {
    throw new Restart({ outwardTypes: [...outwardTypes, input.actor.type] })
  }
  noteEffect(move, name)
  if (output._tag === "Notice") {
    const { call } = output
    move.add("call", `notice ${keyOf(call.to)} ${call.message[0]}`, { call, from: outside, isNotice: true })
    return move.deed(name, `${outside} sends ${textOfCall(move, call)}`)
  }
  const { json, key, table } = output
  move.set("table", rowOf(table, key), json === undefined ? undefined : { table, key, json })
  const place = `${table}[${show(key)}]`
  move.deed(
    name,
    `${outside} ${json === undefined ? `removes ${place}` : `sets ${place} to ${show(JSON.parse(json))}`}`
  )
}

const makeCall = (move: Move, task: string, wait: number, given: Call): void => {
  const [name, from] = [`${task} ${wait}`, ownerOf(move.get("task", task)!)]
  const { key, to } = given
  const call = key?.isDerived === true && !key.text.includes(lastingMark)
    ? { ...given, key: { ...key, text: identityOf(move, task) + key.text } }
    : given
  move.set("call", name, { call, from, asker: [task, wait] })
  if (typeof from === "string") return
  move.deed(
    task,
    call.parts === undefined
      ? `calls ${keyOf(to)} with ${show(messageOf(move, to, call.message))}, and waits`
      : `asks for ${textOfCall(move, call)}, and waits`
  )
  if (move.get("task", task)!.stray === undefined) putBehindSends(move, name, from, call)
}

/** Lets a call wait for the sends that its actor has made to the same actors. */
export const putBehindSends = (move: Move, name: string, from: Address, call: Call): void => {
  for (const { to } of messagesOf(call)) {
    const queue = queueOf(move, from, to)
    const last = queue.at(-1)
    if (last === undefined) continue
    setQueue(move, from, to, [...queue.slice(0, -1), { ...last, blocks: [...last.blocks ?? [], name] }])
  }
}

/** Whether a call still waits for an earlier send or commit of its actor. */
export const isBehind = (move: Move, name: string): boolean => {
  const { asker, call, from } = move.get("call", name)!
  if (typeof from !== "string" && asker?.[0] === keyOf(from) && stallOf(move, from) !== undefined) return true
  return messagesOf(call).flatMap(({ to }) => queueOf(move, from, to)).some(({ blocks, letter }) =>
    letter?.sender !== undefined || blocks?.includes(name)
  )
}

/** A transaction goes on without its caller. */
const leave = (move: Move, name: string, { transaction }: Pending): void => {
  const running = move.get("transaction", transaction!)
  const others = Object.entries(running?.callers ?? {}).filter(([other]) => other !== name)
  move.set("transaction", transaction!, running && { ...running, callers: Object.fromEntries(others) })
  move.set("call", name, undefined)
}

/** Takes a call from its asker. It may still arrive, unless it `isLost` or has never left. */
export const detach = (move: Move, name: string, call: Call, isLost = false): void => {
  const [{ message, to }, pending] = [call, move.get("call", name)]
  if (pending?.transaction !== undefined) return leave(move, name, pending)
  let late: string | undefined = `late ${keyOf(to)} ${message[0]}`
  if (pending === undefined) {
    const { source } = move.get("task", keyOf(to))!
    if (source?._tag !== "Call") throw new Error("a call is pending, or a step handles it")
    update(move, keyOf(to), { source: { ...source, name: late, pending: { ...source.pending, asker: undefined } } })
  } else {
    const { from } = pending
    const hasLeft = !isBehind(move, name)
    if (!hasLeft && typeof from !== "string") {
      const freed = (send: Send) => ({ ...send, blocks: send.blocks?.filter((other) => other !== name) })
      for (const one of messagesOf(call)) setQueue(move, from, one.to, queueOf(move, from, one.to).map(freed))
    }
    move.set("call", name, undefined)
    late = hasLeft && !isLost ? move.add("call", late, { ...pending, asker: undefined }) : undefined
    const stall = stallOf(move, to)
    if (stall?.handled.includes(name) === true) {
      move.set("stalled", keyOf(to), {
        ...stall,
        handled: stall.handled.filter((one) => one !== name).concat(late ?? [])
      })
    }
  }
  move.events.push({ _tag: "Detach", call: name, late })
}

/** Removes a task. Its calls may still arrive. */
export const drop = (move: Move, name: string): void => {
  for (const [number, wait] of waitsOf(move, move.get("task", name)!)) {
    if (wait._tag === "Call") detach(move, `${name} ${number}`, wait.call)
    if (wait._tag === "Read") endRead(move, `${name} ${number}`, wait)
  }
  move.set("task", name, undefined)
}

/** Lets an outside system do an abandoned request, and send its notices. */
export const arrive = (move: Move, name: string): void => {
  const { input, request, tape: before } = move.get("task", name)!
  const waits = new Map(move.runner.run(input, before!).waits)
  const wait = waits.get(request!)!
  const value = wait._tag === "Table" ? move.get("table", rowOf(wait.table, wait.key))?.json : undefined
  let hasReturned = wait._tag === "Return"
  for (let tape = [...before!, { wait: request!, value }];;) {
    const { isUnexplored, outputs: all, question, waits: next } = move.runner.run(input, tape)
    if (isUnexplored) return move.end("cut")
    const outputs = all.filter(({ _tag }) => _tag !== "Slept")
    for (const output of outputs) apply(move, name, output)
    move.events.push({ _tag: "Arrive", outputs })
    const back = next.find(([number, { _tag }]) =>
      !waits.has(number) && (_tag === "Delay" || (_tag === "Return" && !hasReturned))
    )
    // an `async` function goes on to its next request
    const further = next.find(([number, one]) => !waits.has(number) && isDetached(one))
    if (back === undefined && further !== undefined) return void update(move, name, { tape, request: further[0] })
    if (question === undefined && back === undefined) return move.set("task", name, undefined)
    hasReturned ||= back?.[1]._tag === "Return"
    tape = [...tape, question === undefined ? { wait: back![0] } : answerTo(move, name, question, tape)]
  }
}

/** Starts a task, or ends one of its waits. Returns its end, if it reaches that. */
export const proceed = (move: Move, name: string, entry?: Exclude<Entry, number | string>): End | undefined => {
  const task = move.get("task", name)!
  const { input, source } = task
  const before = new Map(waitsOf(move, task))
  const ended = entry && before.get(entry.wait)!
  let tape = entry === undefined ? [] : [...task.tape!, entry]
  move.events.push(
    entry ? { _tag: "Resume", task: name, wait: ended!, entry } : { _tag: "Begin", task: name, input, source }
  )
  const from = senderOf(source)
  // a step at a former host commits nothing, and its calls wait for a commit
  const isCutOff = input._tag === "Step" && task.stray !== undefined
  let run: Run
  // the choices of this attempt of a handler and of the last one, if they have done nothing else
  let choices = entry === undefined ? "" : undefined
  let crashed: string | undefined
  for (;;) {
    run = move.runner.run(input, tape)
    if (run.isUnexplored) return move.end("cut")
    for (const output of run.outputs) apply(move, name, output)
    for (const record of isCutOff ? [] : run.records) {
      move.records.push(record._tag === "Step" ? { ...record, from } : record)
    }
    if (run.outputs.some(({ _tag }) => _tag !== "Slept")) choices = undefined
    if (run.records.some((record) => record._tag === "Step" && record.detail !== null)) {
      // such a crash leaves no trace, so a series of equal ones stands for each other series
      if (choices !== undefined && crashed !== undefined && choices !== crashed) return move.end("impossible")
      crashed = choices
      choices = ""
    }
    const { question } = run
    if (question === undefined) break
    const answer = answerTo(move, name, question, tape)
    move.events.push({ _tag: "Answer", task: name, question, answer })
    tape = [...tape, answer]
    choices = choices !== undefined && question._tag === "Choice" ? `${choices} ${JSON.stringify(answer)}` : undefined
  }
  update(move, name, { tape })
  move.events.push({ _tag: "Pause", task: name, waits: run.waits })
  if (isCutOff) return run.end
  const after = new Map(run.waits)
  const left = [...before].filter(([number, { _tag }]) =>
    _tag !== "Timer" && number !== entry?.wait && !after.has(number)
  )
  // a timeout that ends a call is a fault, because a program may try again each time
  if (ended?._tag === "Timer" && left.some(([, { _tag }]) => _tag !== "Poll")) move.spend("faults")
  for (const [number, wait] of left) {
    if (wait._tag === "Poll") continue
    noteEffect(move, name)
    if (wait._tag === "Call") detach(move, `${name} ${number}`, wait.call)
    else if (wait._tag === "Read") endRead(move, `${name} ${number}`, wait)
    else if (wait._tag !== "Delay" || isDetached(wait)) {
      const { identity } = task
      const copy = move.add("task", `abandoned ${name}`, {
        input,
        source,
        identity,
        tape: task.tape,
        stray: "abandoned",
        request: number
      })
      if (wait._tag === "Return") arrive(move, copy)
    }
  }
  for (const [number, wait] of after) {
    if (wait._tag === "Call" && !before.has(number)) makeCall(move, name, number, wait.call)
    if (wait._tag === "Read" && !before.has(number)) beginRead(move, `${name} ${number}`, wait)
  }
  return run.end
}
