import { Cron } from "effect"
import { describe, expect, it } from "vitest"
import * as Prng from "../../../src/core/Prng.js"
import { nextTime, scheduleOf } from "../../../src/durable/actors/internal/reminders/schedules.js"
import { seedsTo } from "../../scale.js"

const [minute, quarter, day] = [60_000, 900_000, 86_400_000]

/** The first times of a reminder that is set at `from`, and always fires in time. */
const times = (text: string, zone: string, from: string, count: number) => {
  const [first, repeat] = scheduleOf({ cron: Cron.parseUnsafe(text, zone) }, Date.parse(from))
  const all = [first]
  while (all.length < count) all.push(nextTime(repeat!, all.at(-1)!, all.at(-1)!))
  return all.map((time) => new Date(time).toISOString().slice(0, 19).replace(/:00$/, "")).join(" ")
}

/** Returns what the clocks of a zone show, as if it were UTC. */
const clocksOf = (timeZone: string) => {
  const format = new Intl.DateTimeFormat("sv", { timeZone, dateStyle: "short", timeStyle: "medium" })
  return (time: number) => Date.parse(`${format.format(time).replace(" ", "T")}Z`)
}

/** The days of a year at whose end the zone has another offset than at their beginning. */
const changesIn = (zone: string, year: number) => {
  const wallOf = clocksOf(zone)
  const days = Array.from({ length: 366 }, (_, i) => Date.UTC(year, 0, 1 + i))
  const walls = days.map(wallOf)
  return days.filter((_, i) => i < 365 && walls[i + 1]! - walls[i]! !== day)
}

/** The slow twin: it looks at the clocks each minute, and remembers the latest time that they have shown. */
const watched = (text: string, walls: ReadonlyArray<number>, begin: number) => {
  const cron = Cron.parseUnsafe(text, "UTC")
  const [minutes, hours] = text.split(" ")
  const has = (values: ReadonlySet<number>, value: number) => values.size === 0 || values.has(value)
  const matches = (wall: number) => {
    const date = new Date(wall)
    return has(cron.minutes, date.getUTCMinutes()) && has(cron.hours, date.getUTCHours()) &&
      has(cron.days, date.getUTCDate()) && has(cron.weekdays, date.getUTCDay())
  }
  let latest = walls[0]! - minute
  return walls.flatMap((wall, i) => {
    let fires = (hours === "*" || minutes!.startsWith("*")) && matches(wall)
    for (; latest < wall; latest += minute) fires ||= hours !== "*" && matches(latest + minute)
    return fires ? [begin + i * minute] : []
  })
}

const compare = (zone: string, change: number, random: ReturnType<typeof Prng.make>) => {
  const [wallOf, begin] = [clocksOf(zone), change - 4 * day]
  const quarters = Array.from({ length: 7 * 96 }, (_, i) => wallOf(begin + i * quarter))
  const walls = Array.from({ length: 15 * quarters.length }, (_, i) => quarters[Math.floor(i / 15)]! + i % 15 * minute)
  const at = walls.findIndex((wall, i) => i > 0 && wall - walls[i - 1]! !== minute)
  const pick = <A>(...all: ReadonlyArray<A>) => all[random.below(all.length)]!
  for (let round = 0; round < 12; round++) {
    const near = new Date(walls[at - 1]! + (random.below(180) - 70) * minute)
    const [m, h] = [near.getUTCMinutes(), near.getUTCHours()]
    const text = [
      pick(m, m, 0, 30, "5,50", "*/15", "*/7", "*"),
      pick(h, h, h, "*", "*/2", `${h},${(h + 1) % 24}`),
      pick("* * *", "* * *", `${near.getUTCDate()} * *`, `* * ${near.getUTCDay()}`)
    ].join(" ")
    const [expected, cron] = [watched(text, walls, begin), Cron.parseUnsafe(text, zone)]
    const edge = begin + at * minute
    const nows = [begin, edge - 1_001, edge - 1, edge, ...expected.filter((one) => Math.abs(one - edge) < 2 * quarter)]
    while (nows.length < 16) nows.push(edge + (random.below(480) - 240) * pick(minute, 60_001, 20 * minute))
    for (const now of nows) {
      const [found, next] = [scheduleOf({ cron }, now)[0], expected.find((time) => time > now)]
      if (next === undefined ? found >= begin + 7 * day : found === next) continue
      expect([zone, text, new Date(now), new Date(found)]).toEqual([zone, text, new Date(now), next && new Date(next)])
    }
  }
}

describe("a reminder with a Cron", () => {
  it.each([
    ["Europe/Berlin", 2027],
    ["America/New_York", 2027],
    ["Australia/Lord_Howe", 2027], // by 30 minutes
    ["America/Havana", 2027], // at midnight
    ["America/Santiago", 2027], // back into the day before
    ["Pacific/Chatham", 2027], // at 02:45
    ["Antarctica/Troll", 2027], // by two hours
    ["Pacific/Apia", 2011], // without the 30th of December
    ["Europe/London", 1968]
  ])("law: fires when one who watches the clocks would, in %s in %i", (zone, year) => {
    const changes = changesIn(zone, year)
    expect(changes.length).toBeGreaterThan(0)
    for (const change of changes) compare(zone, change, Prng.make(year))
  })

  it.each(seedsTo(1, 4))("law: does so in any zone, seed %i", (seed) => {
    const [random, zones] = [Prng.make(seed), Intl.supportedValuesOf("timeZone")]
    for (let left = 2; left > 0;) {
      const zone = zones[random.below(zones.length)]!
      for (const change of changesIn(zone, 2012 + random.below(25))) {
        compare(zone, change, random)
        left--
      }
    }
  })

  it("fires once for a time of day that is repeated or skipped", () => {
    expect(times("30 2 * * *", "Europe/Berlin", "2027-10-31T00:10Z", 2)).toBe("2027-10-31T00:30 2027-11-01T01:30")
    expect(times("30 2 * * *", "Europe/Berlin", "2027-10-31T01:05Z", 1)).toBe("2027-11-01T01:30")
    expect(times("30 2 * * *", "Europe/Berlin", "2027-03-27T12:00Z", 2)).toBe("2027-03-28T01:00 2027-03-29T00:30")
    expect(times("30 2 28 3 *", "Europe/Berlin", "2026-04-01T00:00Z", 2)).toBe("2027-03-28T01:00 2028-03-28T00:30")
  })

  it.each(["2027-03-28", "2027-10-31"])("keeps an interval through the change on %s", (date) => {
    expect(times("*/15 * * * *", "Europe/Berlin", `${date}T00:40Z`, 3)).toBe(
      `${date}T00:45 ${date}T01:00 ${date}T01:15`
    )
    expect(times("*/20 * * * * *", "Europe/Berlin", `${date}T00:59:30Z`, 2)).toBe(`${date}T00:59:40 ${date}T01:00`)
  })

  it("finds rare days, also from the end of a long month", () => {
    expect(times("0 0 29 2 *", "Asia/Tokyo", "2096-03-31T00:00Z", 1)).toBe("2104-02-28T15:00")
    expect(times("0 0 31 * *", "+05:30", "2027-01-31T00:00Z", 2)).toBe("2027-03-30T18:30 2027-05-30T18:30")
    expect(times("0 0 30 2 1", "UTC", "2027-02-23T00:00Z", 1)).toBe("2028-02-07T00:00")
  })

  it.each(["0 0 30 2 *", "* * 31 4,6 *"])("is refused if it never matches: %s", (text) => {
    expect(() => times(text, "Europe/Berlin", "2027-01-01T00:00Z", 1)).toThrow(/never matches.* 3[01] [\d,]+ \*$/)
  })
})
