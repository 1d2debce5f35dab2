import * as Context from "effect/Context"
import * as Schedule from "effect/Schedule"

export const firstRound = Schedule.CurrentMetadata.defaultValue()

const noTry = { ...firstRound }

export const betweenTries = [Schedule.CurrentMetadata, noTry] as const

export const iterationOf = (context: Context.Context<never>): Schedule.Metadata =>
  Context.get(context, Schedule.CurrentMetadata)

export const repetitionsOf = ({ attempt }: Schedule.Metadata): number => attempt

export const isBetweenTries = (context: Context.Context<never>): boolean => iterationOf(context) === noTry
