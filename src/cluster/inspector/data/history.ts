/** The points of the charts. Nodes keep no history, so it begins when the page opens. */
import { useEffect, useRef, useState } from "preact/hooks"
import type { Overview } from "../../contract/actors/data.js"
import type { Reading } from "./reading.js"
import { type Sample, sampleOf } from "./samples.js"

const keptSeconds = 600

/** A longer time without an answer is a gap in the lines. */
const gapSeconds = 30

export const useHistory = (overview: Reading<Overview>): ReadonlyArray<Sample> => {
  const [samples, setSamples] = useState<ReadonlyArray<Sample>>([])
  const last = useRef<{ readonly time: number; readonly hosts: Overview["hosts"] }>({ time: 0, hosts: [] })
  useEffect(() => {
    if (overview.value === undefined) return
    // oxlint-disable-next-line no-restricted-properties -- the axis shows the time of day; rates use the hosts' uptimes
    const time = Date.now() / 1_000
    const hosts = overview.error === undefined ? overview.value.hosts : []
    const sample = { ...sampleOf(time - last.current.time < gapSeconds ? last.current.hosts : [], hosts), time }
    last.current = { time, hosts }
    setSamples((all) => [...all.filter((old) => old.time < time && old.time > time - keptSeconds), sample])
  }, [overview.value && overview])
  return samples
}
