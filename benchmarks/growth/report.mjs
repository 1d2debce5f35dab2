// The results of the suite as text.

export const titleOf = ({ feature, name, through }) => `${feature}: ${name} (${through})`

const figure = (number) => number.toLocaleString("en", { maximumSignificantDigits: 3 })

const columns = (figures, text) => `${figures.map((cell) => cell.padStart(9)).join("")}  ${text}`

export const header = columns(["size", "µs", "at 10x", "growth", "job"], "row")

export const lineOf = (result) => {
  const { growth, job, largeMicros, size, usualMicros, verdict } = result
  const figures = verdict === "failed" ? ["-", "-", "-"] : [figure(usualMicros), figure(largeMicros), growth.toFixed(1)]
  return columns([figure(size), ...figures, `${job}`], titleOf(result))
}

export const complaintOf = (result) =>
  result.verdict === "failed"
    ? `FAILED ${titleOf(result)}: ${result.error}`
    : `GROWS TOO FAST ${titleOf(result)}: ${result.growth.toFixed(1)} times, and its job ${result.job} times`

/** One line for each feature, with the row that grows fastest in relation to its job. */
export const markdownOf = (results) => {
  const excessOf = ({ growth = Infinity, job }) => growth / job
  const lines = [...Map.groupBy(results, ({ feature }) => feature)].map(([feature, rows]) => {
    const worst = rows.reduce((one, other) => excessOf(other) > excessOf(one) ? other : one)
    const excess = worst.verdict === "failed" ? "failed" : excessOf(worst).toFixed(1)
    return `| ${feature} | ${rows.length} | ${excess} | ${worst.name} (${worst.through}) |`
  })
  return ["| feature | rows | worst growth over that of the job | its row |", "| --- | --- | --- | --- |", ...lines]
    .join("\n")
}
