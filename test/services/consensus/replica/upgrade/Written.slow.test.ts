/** A log that nodes with random Schemas write, forward, store and read. Commands keep their meaning, or are refused. */
import { assert, describe, it } from "@effect/vitest"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Choice from "synod/core/Choice"
import * as Codec from "synod/network/Codec"
import type { Message, Record } from "synod/protocols/raft/Types"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { raft } from "../../../../../src/services/consensus/internal/replica/algorithms/raftReplica.js"
import { Batch, commandsOf, type Results } from "../../../../../src/services/consensus/internal/replica/batch.js"
import { type Edit, edit } from "../../../../network/codec/schemaEdits.js"
import { scaled, sized } from "../../../../scale.js"

const settings = {
  electionTimeout: 100,
  heartbeatInterval: 10,
  snapshotEvery: 10,
  clockDrift: undefined,
  isJoining: false
}

type Sent = Message<Batch<unknown>, Results<number>>

/** A node with this Schema of commands, whose data were written with the earlier Schemas of `history`. */
const nodeOf = (schema: Schema.Codec<unknown, unknown>, ...before: ReadonlyArray<Schema.Codec<unknown, unknown>>) => {
  const machineOf = (command: Schema.Codec<unknown, unknown>) =>
    ReplicatedStateMachine.machine<number, unknown, number, number, unknown, number>("log", {
      command,
      result: Schema.Int,
      state: Schema.Int,
      initial: 0,
      apply: (count) => [count + 1, count]
    })
  const machine = machineOf(schema)
  const { codecs: { message, record }, layout } = raft(settings, machine)
  const texts = [...before, schema].map((one) => raft(settings, machineOf(one)).layout.text)
  return {
    declaration: layout.text,
    lossAt: (node: { readonly declaration: string }) => layout.lossAt(node.declaration),
    bytesOf: (value: unknown) => Codec.encodeSync(machine.command, value),
    write: (values: ReadonlyArray<unknown>) => {
      const writer = new Codec.Writer()
      for (const value of values) machine.command.encode(value, writer)
      return new Batch(values, writer.finish(), commandsOf(machine.command))
    },
    send: (batch: Batch<unknown>) => Codec.encodeSync<Sent>(message, append(batch)),
    receive: (bytes: Uint8Array, from: string) => {
      const read = from === layout.text ? message.decode : message.under!(from)
      return batchOf(read(new Codec.Reader(bytes)))
    },
    store: (batch: Batch<unknown>) =>
      Codec.encodeSync<Record<Batch<unknown>>>(record as Codec.Codec<Record<Batch<unknown>>>, {
        ...append(batch),
        index: 1
      }),
    /** The commands that a node reads at its start from a journal whose latest Schema is the last of `history`. */
    recover: (bytes: Uint8Array, history = texts) => {
      layout.follows(history.at(-1), history)
      return batchOf(Codec.decodeSync(record, bytes))
    }
  }
}

const append = (command: Batch<unknown>) => ({
  _tag: "Append" as const,
  term: 1,
  prevIndex: 0,
  prevTerm: 0,
  commit: 0,
  entries: [{ _tag: "Command" as const, term: 1, session: 1, sequence: 1, lowest: 1, command }]
})

const batchOf = (sent: Sent | Record<Batch<unknown>> | { readonly _tag: string }): Batch<unknown> => {
  const entry = "entries" in sent ? sent.entries[0] : undefined
  return entry?._tag === "Command" ? entry.command : assert.fail("no command")
}

const attempt = <A>(read: () => A) => Result.try({ try: read, catch: (error) => error as Codec.CodecError })

describe("a log between nodes with random Schemas", () => {
  const each = (lossy: number, law: (edit: Edit, values: ReadonlyArray<unknown>) => void): void => {
    for (let seed = 1; seed <= scaled(20, 50); seed++) {
      const choice = Choice.random(seed)
      const one = edit({ choice: choice.fork("schema"), depth: 3, lossy })
      const values = Array.from({ length: 4 }, (_, i) => one.value(choice.fork(`value ${i}`)))
      try {
        law(one, values)
      } catch (error) {
        throw new Error(`seed ${seed}: ${one.before.toString()} -> ${one.after.toString()}`, { cause: error })
      }
    }
  }

  it("law: a command keeps its meaning at all nodes for which its proposer finds no loss, and the others refuse it", () => {
    const seen = { read: 0, refused: 0 }
    each(6, ({ after, before, move }, values) => {
      const [proposer, voter] = [nodeOf(before), nodeOf(after)]
      const lossOf = proposer.lossAt(voter)
      for (const value of values) {
        const loss = lossOf?.(new Codec.Reader(proposer.bytesOf(value)))
        const sent = proposer.send(proposer.write([value]))
        const read = attempt(() => voter.receive(sent, proposer.declaration).commands)
        if (Result.isSuccess(read)) assert.deepStrictEqual(read.success, [move(value)])
        assert.strictEqual(Result.isFailure(read), loss !== undefined, loss)
        seen[loss === undefined ? "read" : "refused"]++
      }
    })
    assert.isAbove(seen.read, sized(10, 25))
    assert.isAbove(seen.refused, sized(10, 25))
  })

  it("law: a node that cannot read a batch stores and forwards its original bytes", () => {
    each(6, ({ after, before }, values) => {
      const [proposer, other, voter] = [nodeOf(before), nodeOf(after), nodeOf(before)]
      const arrived = other.receive(proposer.send(proposer.write(values)), proposer.declaration)
      assert.deepStrictEqual(voter.receive(other.send(arrived), other.declaration).commands, values)
      const stored = other.recover(other.store(arrived))
      assert.deepStrictEqual(voter.receive(other.send(stored), other.declaration).commands, values)
    })
  })

  it("law: after an upgrade a command in the journal keeps its meaning, or is refused if a part of it was removed", () => {
    const seen = { read: 0, refused: 0 }
    each(0, ({ after, before, move }, values) => {
      const [earlier, later] = [nodeOf(before), nodeOf(after)]
      const lossOf = earlier.lossAt(later)
      const isWhole = values.every((value) => lossOf?.(new Codec.Reader(earlier.bytesOf(value))) === undefined)
      const journal = earlier.store(earlier.write(values))
      const history = [earlier.declaration]
      const found = later.recover(journal, history)
      seen[isWhole ? "read" : "refused"]++
      if (!isWhole) {
        assert.instanceOf(Result.getOrThrow(Result.flip(attempt(() => found.commands))), Codec.CodecError)
        return
      }
      assert.deepStrictEqual(found.commands, values.map(move))
      // the same holds for a journal that continues with the new Schema, and for a new member without the old one
      const next = nodeOf(after, before)
      assert.deepStrictEqual(next.recover(later.store(found)).commands, values.map(move))
      const newcomer = nodeOf(after)
      assert.deepStrictEqual(newcomer.receive(later.send(found), later.declaration).commands, values.map(move))
    })
    assert.isAbove(seen.read, 10)
    assert.isAbove(seen.refused, 0)
  })

  it("law: after a rollback the journal keeps its meaning, or the start is refused", () => {
    const seen = { read: 0, refused: 0 }
    each(0, ({ after, before, move }, values) => {
      const [earlier, later] = [nodeOf(before), nodeOf(after)]
      const meant = values.map(move)
      const history = [earlier.declaration, later.declaration]
      const found = attempt(() => earlier.recover(later.store(later.write(meant)), history).commands)
      if (Result.isSuccess(found)) assert.deepStrictEqual(found.success.map(move), meant)
      else assert.instanceOf(found.failure, Codec.CodecError)
      seen[Result.isSuccess(found) ? "read" : "refused"]++
    })
    assert.isAbove(seen.read, 10)
    assert.isAbove(seen.refused, 0)
  })
})
