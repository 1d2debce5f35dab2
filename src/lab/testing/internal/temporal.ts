/** Lets `Temporal.Now` show a virtual time. As for `Date`, the time zone stays that of the machine. */

/** The parts of `Temporal` that the lab uses. */
interface Temporal {
  readonly Now: { readonly timeZoneId: () => string }
  readonly Instant: Class & { readonly fromEpochMilliseconds: (millis: number) => Instant }
  readonly ZonedDateTime: Class
  readonly PlainDateTime: Class
  readonly PlainDate: Class
}

interface Class {
  new(...args: never): object
  readonly prototype: object
}

interface Instant {
  readonly toZonedDateTimeISO: (
    zone: unknown
  ) => Record<"toPlainDateTime" | "toPlainDate" | "toPlainTime", () => object>
}

type Read = (zone?: unknown) => object

/** Some builds of Node.js have none. */
export const temporal: Temporal | undefined = Reflect.get(globalThis, "Temporal")

const zoned = (now: Instant, zone: unknown = temporal?.Now.timeZoneId()) => now.toZonedDateTimeISO(zone)

/** The functions of `Temporal.Now` that read the clock, and what each makes of an instant. */
export const readers: { readonly [name: string]: (now: Instant, zone: unknown) => object } = {
  instant: (now) => now,
  zonedDateTimeISO: zoned,
  plainDateTimeISO: (now, zone) => zoned(now, zone).toPlainDateTime(),
  plainDateISO: (now, zone) => zoned(now, zone).toPlainDate(),
  plainTimeISO: (now, zone) => zoned(now, zone).toPlainTime()
}

/** Returns the functions that restore the originals. Those are also called while `time` returns `undefined`. */
export const replaceNow = (
  replace: (target: object, key: string, make: (real: Read) => Read) => () => void,
  time: () => number | undefined
): ReadonlyArray<() => void> => {
  if (temporal === undefined) return []
  const { Instant, Now } = temporal
  return Object.entries(readers).map(([name, read]) =>
    replace(Now, name, (real) => (zone) => {
      const millis = time()
      return millis === undefined ? real(zone) : read(Instant.fromEpochMilliseconds(Math.trunc(millis)), zone)
    })
  )
}

/** Whether a value of `Temporal` names a day. Its text then begins with that day, in the form of ISO 8601. */
export const isTemporalDate = (value: unknown): boolean =>
  temporal !== undefined &&
  (value instanceof temporal.Instant || value instanceof temporal.ZonedDateTime ||
    value instanceof temporal.PlainDateTime || value instanceof temporal.PlainDate)
