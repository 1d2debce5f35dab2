/** A live chart. The figures above it are those of the latest point, or of the one under the pointer. */
import { useLayoutEffect, useRef, useState } from "preact/hooks"
import Plot from "uplot"
import type { Sample } from "../data/samples.js"
import { timeOfDay } from "../data/text.js"
import { Card } from "../parts/layout.js"

interface Props {
  readonly title: string
  readonly unit?: string
  readonly samples: ReadonlyArray<Sample>
  /** A colour is a variable of the style sheet. */
  readonly lines: ReadonlyArray<readonly [figure: keyof Sample, label: string, colour: string]>
  readonly format: (value: number) => string
  /** Then one slow call does not flatten the other values. */
  readonly isLogarithmic?: boolean
}

const height = 132
const minSeconds = 60

const colourOf = (name: string, alpha = "") => () =>
  getComputedStyle(document.body).getPropertyValue(name).trim() + alpha

const optionsOf = ({ format, isLogarithmic, lines }: Props, onPoint: (index: number | null) => void): Plot.Options => {
  const font = `11px ${getComputedStyle(document.body).fontFamily}`
  const axis = { font, stroke: colourOf("--quiet"), ticks: { show: false } }
  return {
    width: 300,
    height,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false }, sync: { key: "overview" } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const last = times[times.length - 1] ?? 0
          return [Math.min(times[0] ?? 0, last - minSeconds), last]
        }
      },
      y: isLogarithmic
        ? { distr: 3, range: (_, min, max) => [decade(min ?? 0.001, 0), decade(max ?? 0.01, 1)] }
        : { range: (_, __, max) => [0, Math.max(1, 1.15 * max)] }
    },
    axes: [
      { ...axis, size: 28, space: 90, grid: { show: false }, values: (_, all) => all.map((s) => timeOfDay(1_000 * s)) },
      {
        ...axis,
        ...isLogarithmic && { splits: decades, filter: (_, all) => all },
        size: 58,
        space: 24,
        grid: { stroke: colourOf("--line"), width: 1 },
        values: (_, all) => all.map(format)
      }
    ],
    series: [
      {},
      ...lines.map(([, , colour]) => ({
        stroke: colourOf(colour),
        fill: colourOf(colour, isLogarithmic ? "00" : "12"),
        width: 1.5,
        // a point between two gaps has no line
        points: { show: false, size: 4, fill: colourOf(colour), filter: lonePoints }
      }))
    ]
  }
}

const decade = (value: number, above: number) => 10 ** (Math.floor(Math.log10(value)) + above)

const decades = (_: Plot, __: number, min: number, max: number) =>
  Array.from({ length: 1 + Math.round(Math.log10(max / min)) }, (_, i) => min * 10 ** i)

const lonePoints = ({ data }: Plot, series: number): Array<number> =>
  Array.from(data[series] ?? []).flatMap((value, i, all) =>
    value !== null && (all[i - 1] ?? all[i + 1] ?? null) === null ? [i] : []
  )

export const Chart = (props: Props) => {
  const { format, lines, samples, title, unit } = props
  const element = useRef<HTMLDivElement>(null)
  const plot = useRef<Plot>(null)
  const [point, setPoint] = useState<number | null>(null)
  useLayoutEffect(() => {
    const box = element.current!
    const made = plot.current = new Plot(optionsOf(props, setPoint), [[], ...lines.map(() => [])], box)
    const observer = new ResizeObserver(() => made.setSize({ width: box.clientWidth, height }))
    observer.observe(box)
    return () => {
      observer.disconnect()
      made.destroy()
    }
  }, [])
  useLayoutEffect(() => {
    plot.current?.setData([samples.map(({ time }) => time), ...lines.map(([name]) => samples.map((one) => one[name]))])
  }, [samples])
  const shown = samples.at(point ?? -1)
  return (
    <Card title={title} aside={point !== null && shown ? timeOfDay(1_000 * shown.time) : unit}>
      <dl class="figures">
        {lines.map(([name, label, colour]) => (
          <div>
            <dt>
              <i class="swatch" style={{ background: `var(${colour})` }} />
              {label}
            </dt>
            <dd>{typeof shown?.[name] === "number" ? format(shown[name]) : "–"}</dd>
          </div>
        ))}
      </dl>
      <div class="chart" ref={element} aria-hidden="true" />
    </Card>
  )
}
