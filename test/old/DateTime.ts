export {
  fromDateUnsafe as unsafeFromDate,
  makeZonedUnsafe as unsafeMakeZoned,
  zoneMakeNamedUnsafe as zoneUnsafeMakeNamed
} from "effect/DateTime"
export * from "../../src/old/DateTime.js"
