/**
 * Shortens an index of this package, such as `synod/lab`, to the modules that a file of the user imports. esbuild would
 * otherwise read every module of the package, only to leave most of them out.
 */

/**
 * Returns the lines of an index for the names that a source imports from `specifier`. Returns undefined if the source
 * may need more: if it mentions the specifier outside a list of names, or imports a name that is not a module.
 */
export const partOfIndex = (index: string, source: string, specifier: string): string | undefined => {
  const mentions = source.split(/["'`]/).filter((text) => text === specifier).length
  const lists = [...source.matchAll(/\b(?:import|export)\s*(type\s*)?\{([^{}]*)\}\s*from\s*["']([^"']*)["']/g)]
    .filter((found) => found[3] === specifier)
  if (mentions === 0 || lists.length !== mentions) return undefined
  const names = lists.flatMap(([, isType, list = ""]) => isType === undefined ? list.split(",") : [])
    .map((item) => item.trim())
    .filter((item) => item !== "" && !/^type\s+\w+(\s+as\s+\w+)?$/.test(item))
    .map((item) => /^(\w+)(?:\s+as\s+\w+)?$/.exec(item)?.[1])
  const all = index.split("\n")
  const lines = [...new Set(names)].map((name) => all.find((line) => line.startsWith(`export * as ${name} from `)))
  return lines.includes(undefined) ? undefined : lines.join("\n")
}
