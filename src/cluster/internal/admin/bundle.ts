/** The build replaces this module with the bundle of `src/cluster/inspector`: see scripts/package/inspector.mjs. */

export const script: string =
  `document.body.textContent = "This program was compiled from the source of Synod, and has no inspector. Use the built package."`

export const style: string = ""
