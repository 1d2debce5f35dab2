/**
 * What releases owe each other. The later ones have fields that the first does not know. It must carry them, or save a
 * copy where it cannot. The last has a migration that must finish in the background.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import type { Action, Context, Step } from "../Plan.js"
import { type Release, releaseWithMigration } from "../Specimen.js"
import { judgeCopies } from "./keptStates.js"
import { unconvertedOf } from "./migration.js"

/** A struct in the state. Release 1 does not know `seal`, and so loses it when it builds a parcel anew. */
interface Parcel {
  readonly size: number
  readonly seal?: number
}

const holderIn = ({ state }: Context) => state as { parcel?: Parcel }

type Field = "note" | "seal" | "size"

/** The actions on the parcel. Each write has a size of its own, because an equal struct would keep its unknown fields. */
const parcelsOf = ({ losses }: Run, model: Model<Field, number>) => {
  let count = 0
  const read: Action = {
    text: "read the parcel",
    perform: (context) => [holderIn(context).parcel?.size, holderIn(context).parcel?.seal],
    expect: ({ release }) => [model.draft.get("size"), release > 1 ? model.draft.get("seal") : undefined]
  }
  const replace = (size = ++count): Action => ({
    text: `replace the parcel by ${size}`,
    changes: "state",
    perform: (context) => void (holderIn(context).parcel = { size, ...context.release.number > 1 && { seal: size } }),
    expect: ({ id, release }) => {
      const value = model.draft.get("seal")
      if (release === 1 && value !== undefined) losses.draft.set({ field: "seal", value }, id)
      model.draft.set("size", size)
      if (release > 1) model.draft.set("seal", size)
      else model.draft.delete("seal")
    }
  })
  const update = (size = ++count): Action => ({
    text: `resize the parcel to ${size}`,
    changes: "state",
    perform: (context) => void (holderIn(context).parcel = { ...holderIn(context).parcel, size }),
    expect: () => void model.draft.set("size", size)
  })
  return { read, replace, update }
}

const begin = (run: Run): Part => {
  const { design, fleet, history, script: { draws }, stage } = run
  const model = new Model<Field, number>("at the end of the step")
  const parcel = parcelsOf(run, model)
  const read: Action = {
    text: "read the note",
    perform: ({ state }) => state["note"],
    expect: ({ release }) => release > 1 ? model.draft.get("note") : undefined
  }
  const write = (note: number): Action => ({
    text: `note ${note}`,
    changes: "state",
    perform: ({ release, state }) => void (release.number > 1 && (state["note"] = note)),
    expect: ({ release }) => void (release > 1 && model.draft.set("note", note))
  })
  const unseenAfter = (step: Step | undefined) =>
    [...model.after(step)].flatMap(([field, value]) => field === "size" ? [] : [{ field, value }])
  const copies = Effect.suspend(() =>
    design.firstRelease === 1 && history.has("deploy") ? judgeCopies(run, unseenAfter) : Effect.succeed(true)
  )
  const follow = ({ type }: Release, millis: number) =>
    Effect.gen(function*() {
      if (Option.isNone(yield* Effect.timeoutOption(Stream.runDrain(DurableActors.migrate(type)), millis))) return false
      const old = Option.getOrUndefined(yield* Effect.option(unconvertedOf(type.name)))
      if (old?.length) stage.violation("a finished migration leaves no old value", old.join(", "))
      return old !== undefined
    })
  /** Starts the conversion, and follows it for a time. Returns whether it has finished. */
  const migrate = (millis: number) =>
    Effect.map(
      fleet.at(
        stage.draws.pick(fleet.hosts),
        (release) => release.number === releaseWithMigration ? follow(release, millis) : Effect.succeed(false)
      ),
      Option.getOrElse(() => false)
    )
  const look = () => fleet.release === releaseWithMigration ? migrate(design.tempo) : copies
  /** A field that was carried through a rollback shows only in a release that knows it. */
  const redeploy = Effect.gen(function*() {
    if (fleet.release !== 1 || !history.has("rollback")) return
    fleet.release = 2
    for (const host of fleet.hosts) yield* fleet.restart(host, 1)
  })
  return {
    model,
    draw: () =>
      draws.chance(0.25)
        ? [read, parcel.read]
        : [draws.pick([() => write(draws.between(1, 99)), parcel.replace, parcel.update])()],
    inspect: () => [read, parcel.read],
    overwrite: () => [write(draws.between(1, 99)), draws.chance(0.8) ? parcel.replace() : parcel.update()],
    probe: look,
    observe: look,
    audit: Effect.gen(function*() {
      yield* redeploy
      if (!(yield* copies)) return "the kept states cannot be listed"
      const isDone = fleet.release !== releaseWithMigration || (yield* migrate(20 * design.tempo))
      return isDone ? undefined : "the migration has not finished"
    }),
    isInUse: ({ before }) => model.after(before).size > 0
  }
}

export const deploys: Feature = {
  name: "deploys",
  share: 0.7,
  laws: {
    "crash": "A field of the later release survives a crash, whichever release takes over.",
    "handover": "A field of the later release survives a move between hosts of any releases.",
    "sleep": "An actor that has slept still has or carries the field of the later release.",
    "deletion": "A deletion also removes the field that only the later release knows.",
    "pause": "A pause loses no field, and the migration finishes after the resume.",
    "retry": "A dead letter of one release takes effect once in another, and keeps the field.",
    "deploy": "A release that returns finds its field again, and a migration keeps it.",
    "rollback":
      "The earlier release carries the fields that it does not know, or saves a copy of each value that it drops.",
    "restore": "A backup holds the fields and the Schemas of all releases.",
    "full store": "A refused step loses no field, and the migration finishes when there is room.",
    "slow commit": "Steps that overlap a commit keep the field of the later release."
  },
  declare: ({ number }) => ({
    fields: number > 1 ? ["note"] : [],
    structs: { parcel: number > 1 ? ["size", "seal"] : ["size"] }
  }),
  begin
}
