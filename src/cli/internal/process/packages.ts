/** Explains the failure of an import of a package that is not installed. */

/** Returns what to install, or undefined for any other error. */
export const missingPackageIn = (error: unknown): string | undefined => {
  if (!(error instanceof Error && "code" in error && error.code === "ERR_MODULE_NOT_FOUND")) return undefined
  const [, name] = /^Cannot find package '([^']+)'/.exec(error.message) ?? []
  return name && `this command needs the package ${name}. Install it beside synod: npm install ${name}`
}
