/**
 * Reads batches that were written under other Schemas, and tells what a node with other Schemas would lose.
 *
 * Commands remain as they were written, and are read when they are applied. A command is read whole or refused: a
 * replica that skipped a part which the others execute would get another state.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { type Codec, Reader } from "../../../../../network/Codec.js"
import { hasClassFilter } from "../../../../../network/codec/conformance/classKeys.js"
import type { ClassEdit } from "../../../../../network/codec/translation/classChecks.js"
import { shortened } from "../../../../../network/internal/channels/declarations.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { type Batch, batchCodec, commandsOf, type Foreign, type OtherConstructors, type Versioned } from "../batch.js"
import { cached, maxKnown } from "./cached.js"
import { parse, partOf, textOf } from "./descriptions.js"
import { hasSkippedFields, removesKeyFilter } from "./edits.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import type { Loss } from "./layout.js"
import { describe, fillerOf, isConverted, isSameMeaning, lossOf, readerOf, resultReaderOf } from "./otherSchema.js"
import { commandReaderOf } from "./stagedCodecs.js"
import { machineAt } from "./stages.js"
import { compareConstructors, compareStates, isNarrower, markWith, splitMark, type StateTypes } from "./stateTypes.js"

/** How a machine reads values of other Schemas. */
interface Reading<C, R> {
  /** `undefined` if the machine's own codec reads them. */
  readonly command: Foreign<C> | undefined
  readonly result: Codec<R>
  readonly state: StateTypes | undefined
}

/** The prefix for the mark of a Schema that is older than that of the node that wrote the mark. */
const older = "-"

const wider = { _tag: "Wider" } as const

export class BatchReader<S, C, R> {
  private readonly readings = new Map<string, Reading<C, R>>()
  private readonly commands = new Map<string, Foreign<C> | undefined>()
  private readonly losses = new Map<string, Loss | undefined>()
  private readonly states = new Map<string, StateTypes | undefined>()
  private readonly narrowings = new Map<string, boolean>()

  /**
   * `previous` returns the Schemas of the journal, as far as it is read, unless they are those of this node. If `isSigned`, the
   * replicas must agree on their results too, so these are checked like the states.
   */
  constructor(
    private readonly machine: Machine<S, C, R>,
    private readonly known: KnownSchemas<S, C, R>,
    private readonly previous: () => string | undefined,
    private readonly isSigned: boolean
  ) {}

  /** Call it when the history has changed. */
  forget(): void {
    this.readings.clear()
    this.commands.clear()
  }

  get hasMetOthers(): boolean {
    return [...this.commands.values(), ...this.states.values()].some((foreign) => foreign !== undefined)
  }

  lossAt(declaration: string): Loss | undefined {
    if (declaration === this.known.text) return undefined
    return cached(this.losses, declaration, () => this.compare(declaration))
  }

  private compare(declaration: string): Loss | undefined {
    if (declaration === shortened(this.known.text, 0)) return undefined // it was too long to be sent
    try {
      return lossOf(this.machine.command, parse(declaration).command)
    } catch {
      return () => "what it declares of them cannot be compared"
    }
  }

  narrowest(
    declared: ReadonlyArray<readonly [unknown, string]>,
    at: Omit<Versioned<unknown>, "state"> | undefined
  ): Foreign<C> | undefined {
    const version = at?.version ?? 1
    const found = this.narrowestTypes(declared, version)
    if (at?.isAssumed !== true) return this.checkedBy(undefined, found)
    const text = textOf({ ...parse(found?.text ?? this.known.text), minVersion: version })
    return this.checkedUnder(text)
  }

  /** The narrowest of the declared Schemas of the state, if it is narrower than that of this node. */
  narrowestTypes(declared: ReadonlyArray<readonly [unknown, string]>, version: number): StateTypes | undefined {
    let found: StateTypes | undefined
    for (const [, declaration] of declared) {
      const types = this.statesUnder(declaration)
      if (types === undefined || !isNarrower(types.at(version))) continue
      if (found === undefined || this.isNarrower(types.text, found.text, version)) found = types
    }
    return found
  }

  /** The mark for commands of this node whose states are checked against the Schemas of a text. */
  checkedUnder(text: string): Foreign<C> | undefined {
    return this.checkedBy(undefined, this.statesUnder(text))
  }

  /** The same for a Schema of which nothing is known. Such a batch is only executed, and never encoded. */
  checkedUnderWider(): Foreign<C> {
    return { mark: "", decode: commandsOf(this.machine.command), typesAt: () => ({ state: wider, result: wider }) }
  }

  /** True if a check against the Schemas of this text has the same outcome as one against those of this node. */
  isEquivalent(text: string): boolean {
    const types = this.statesUnder(text)
    return types?.lacksClassFilter !== true && (types?.at(1)?.state ?? types?.at(1)?.result) === undefined
  }

  /** Set if the constructors of a member with this declaration may decide a command in another way. */
  constructorsUnder(declaration: string, version: number): OtherConstructors | undefined {
    return this.statesUnder(declaration)?.at(version)?.constructors
  }

  classEditsUnder(declaration: string): ReadonlyArray<ClassEdit> {
    return this.statesUnder(declaration)?.classEdits ?? []
  }

  private isNarrower(one: string, other: string, version: number): boolean {
    return one !== other && cached(this.narrowings, `${version} ${one} ${other}`, () => {
      const [a, b] = [parse(one), parse(other)]
      const state = compareStates(partOf(a, version), partOf(b, version))
      return isNarrower({ state, result: this.isSigned ? compareStates(a.result, b.result) : undefined })
    })
  }

  /** The Schemas of the state in a text. `undefined` if they accept the same values as those of this node. */
  private statesUnder(text: string): StateTypes | undefined {
    return cached(this.states, text, () => {
      // a declaration may have been too long to be sent; `lossAt` then refuses the commands
      const theirs = Result.getOrUndefined(Result.try(() => parse(text)))
      if (theirs === undefined) return undefined
      const versions = [1, ...[...theirs.migrations, ...this.known.own.migrations].map(([version]) => version)]
      const isInMemory = this.machine.isInitialFixed !== true
      const result = isInMemory && theirs.result !== this.known.own.result ? theirs.result : null
      const ofResults = this.isSigned ? compareStates(result, this.machine.result) : undefined
      const firstWithResult = theirs.migrations.at(-1)?.[0] ?? 1
      // the other release stops at a migration that it lacks, so its classes do not matter from there on
      const isLacked = ([at]: readonly [number, unknown]) =>
        at > theirs.minVersion && !theirs.migrations.some(([version]) => version === at)
      const end = this.known.own.migrations.find(isLacked)?.[0] ?? Infinity
      const stages = versions.toSorted((a, b) => a - b).map((version) => {
        const description = partOf(theirs, version)
        const isOwn = description === partOf(this.known.own, version)
        const { result: ownResult, state } = machineAt(this.machine, version)
        const others = {
          state: isOwn || !isInMemory ? null : description,
          result: version < firstWithResult ? null : result
        }
        const constructors = compareConstructors(others, { state, result: ownResult })
        const types = {
          state: isOwn ? undefined : compareStates(description, state),
          result: ofResults,
          constructors: constructors && version >= end ? { ...constructors, classEdits: [] } : constructors,
          hasMoreFields: others.state !== null && describe(state) !== null && hasSkippedFields(others.state, state)
        }
        const isOther = types.hasMoreFields || (types.state ?? types.result ?? types.constructors) !== undefined
        return {
          version,
          other: isOther ? types : undefined,
          isUnfiltered: !isOwn && hasClassFilter(state) &&
            removesKeyFilter(partOf(this.known.own, version), description)
        }
      })
      const { minVersion } = theirs
      const hasResultCheck = stages.some(({ other }) => other?.constructors !== undefined)
      const lacksClassFilter = stages.some(({ isUnfiltered }) => isUnfiltered)
      const isSame = minVersion === this.known.own.minVersion && stages.every(({ other }) => other === undefined)
      const at = (inForce: number) => stages.findLast(({ version }) => version <= inForce)?.other
      const lastShared = this.isSigned ? 1 : Math.min(end - 1, this.machine.version ?? 1)
      return isSame && !lacksClassFilter ?
        undefined :
        {
          minVersion,
          lacksClassFilter,
          text: textOf({
            ...theirs,
            command: null,
            result: isInMemory && (this.isSigned || hasResultCheck) ? theirs.result : null
          }),
          at,
          classEdits: at(lastShared)?.constructors?.classEdits ?? []
        }
    })
  }

  /** Adds the Schemas of the state to those of commands. */
  private checkedBy(commands: Foreign<C> | undefined, types: StateTypes | undefined): Foreign<C> | undefined {
    return types === undefined ? commands : {
      decode: commandsOf(this.machine.command),
      ...commands,
      mark: markWith(commands?.mark ?? this.known.own.command, types.text),
      typesAt: types.at,
      minVersion: types.minVersion,
      lacksClassFilter: types.lacksClassFilter
    }
  }

  reading(text: string): Reading<C, R> {
    return cached(this.readings, text, () => {
      const written = parse(text)
      return {
        command: written.command === null ? undefined : this.foreign(written.command, false),
        result: resultReaderOf(written.result, this.machine.result),
        state: this.statesUnder(text)
      }
    })
  }

  /**
   * Returns how to read commands that were written under a description. `isOlder` means that a node with the Schema of
   * this one declares the description older.
   */
  private foreign(description: string, isOlder: boolean): Foreign<C> | undefined {
    const { command } = this.machine
    if (description === this.known.own.command) return undefined
    const mark = isOlder || this.known.isOlder("command", description) ? older + description : description
    if (this.commands.has(mark)) return this.commands.get(mark)
    const at = this.known.positionOf("command", description)
    const precedes = (other: string | null) => at >= 0 && at < this.known.positionOf("command", other)
    // also if the codec of this node reads them as they are, because others may not
    const foreign = isSameMeaning(description, command)
      ? undefined
      : {
        mark,
        description,
        isConverted: isConverted(description, command),
        decode: commandsOf(commandReaderOf(description, this.machine, precedes))
      }
    if (this.commands.size >= maxKnown) this.commands.clear()
    this.commands.set(mark, foreign)
    return foreign
  }

  /** The codec of batches among records that were written under `usual`, or by this node if it is `undefined`. */
  batchesUnder(usual: () => Reading<C, R> | undefined, isJournal = false): Codec<Batch<C>> {
    return batchCodec(this.machine.command, {
      isJournal,
      usual: () => this.checkedBy(usual()?.command, usual()?.state),
      marked: (whole) => {
        const [mark, states] = splitMark(whole)
        const isOlder = mark?.startsWith(older) === true
        const foreign = mark === null ? undefined : this.foreign(
          isOlder ? mark.slice(older.length) : mark,
          isOlder && usual()?.command === undefined
        )
        return this.checkedBy(
          isJournal && foreign !== undefined ? this.asLogged(foreign) : foreign,
          states === undefined ? usual()?.state : this.statesUnder(states)
        )
      }
    })
  }

  /** Commands that an earlier release of this node has received get the defaults of that release again. */
  private asLogged(foreign: Foreign<C>): Foreign<C> {
    const { description, isConverted, mark } = foreign
    const previous = this.previous()
    if (previous === undefined || description === undefined || isConverted !== true) return foreign
    const key = `${mark} in ${previous}`
    if (this.commands.has(key)) return this.commands.get(key)!
    const logged = parse(previous).command
    const fill = logged === null ? undefined : fillerOf(description, logged)
    const { decode } = readerOf("command", logged, this.machine.command, false)
    const found = fill === undefined || this.machine.migration?.command !== undefined
      ? foreign
      : { ...foreign, decode: commandsOf<C>({ decode: (reader) => decode(new Reader(fill(reader))) }) }
    this.commands.set(key, found)
    return found
  }

  /** The codec of batches in the journal. */
  get journal(): Codec<Batch<C>> {
    return this.batchesUnder(() => {
      const previous = this.previous()
      return previous === undefined ? undefined : this.reading(previous)
    }, true)
  }
}
