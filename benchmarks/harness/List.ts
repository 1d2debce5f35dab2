/** What `synod bench --list` prints. */
import type { Selected } from "./Published.js"

/** A line of `synod bench --list --json`. */
const describe = ({ group, suite }: Selected) => ({
  suite: suite.name,
  about: suite.about,
  case: group.name,
  unit: group.unit,
  peers: [...new Set(group.implementations.flatMap(({ peer }) => peer ?? []))],
  isOnRequest: suite.isOnRequest === true || group.isOnRequest === true
})

export const listJson = (cases: ReadonlyArray<Selected>): ReadonlyArray<string> =>
  cases.map((one) => JSON.stringify(describe(one)))

const caseLine = (one: Selected): string => {
  const { peers, unit } = describe(one)
  const parts = [
    unit,
    ...peers.length > 0 ? [`against ${peers.join(", ")}`] : [],
    ...one.group.isOnRequest === true ? ["only with --case"] : []
  ]
  return `  ${one.group.name}  (${parts.join("; ")})`
}

export const listText = (cases: ReadonlyArray<Selected>): ReadonlyArray<string> => [
  ...[...new Set(cases.map(({ suite }) => suite))].flatMap((suite) => [
    `${suite.name}: ${suite.about}${suite.isOnRequest === true ? " (only if you name it)" : ""}`,
    ...cases.filter((one) => one.suite === suite).map(caseLine),
    ""
  ]),
  "`synod bench SUITE --case TEXT` measures the cases whose names contain the text.",
  "`synod bench pages` measures all published tables, and `synod bench headline` those of the overview."
]
