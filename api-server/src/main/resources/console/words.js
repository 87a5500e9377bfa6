// People's words for what nodes say.

/** The changes of the audit trail, by action or by method. @type {Labels} */
export const ACTIONS = {
  register_asset: "Add asset",
  register_set: "Add set or save",
  CreateVm: "Create VM",
  UploadSnapshot: "Save VM",
  RestoreVm: "Restore VM",
  UpdateVm: "Update VM or its image",
  mark_deleting: "Delete asset",
  undelete_asset: "Undelete asset",
  purge_deleted: "Purge deleted assets",
  sync_vm: "Claim or release VM",
  force_release: "Release VM by force",
  edit_vm: "Update VM",
  remove_vm: "Delete VM",
  expire_vm: "Delete snapshots of VM",
  undelete_vm: "Undelete VM",
  import_vm: "Import VM",
  change_labels: "Change labels",
  add_signature: "Add signature",
  remove_signatures: "Remove signatures",
  move_channel: "Move channel",
  roll_back_channel: "Roll back channel",
  delete_channel: "Delete channel",
  release_image: "Release image",
  roll_back_image: "Roll back image",
  acquire_asset: "Take lease",
  acquire_leases: "Take leases",
  renew_leases: "Renew leases",
  release_asset: "Release lease",
  release_leases: "Release leases",
  open_session: "Open session",
  close_session: "Close session",
  request_build: "Request build",
  open_upload: "Begin upload",
  set_retention_rule: "Set retention rule",
  delete_retention_rule: "Delete retention rule",
  erase_vm: "Erase VM",
  set_quota: "Set quota",
  delete_quota: "Delete quota",
  begin_backup: "Begin backup",
  forget_backup: "Forget backup",
  cluster_operation: "Change cluster",
  raise_format_level: "Upgrade data format",
};

/** ASSET_NOT_FOUND becomes "Asset not found". @param {string} name */
export const sentence = (name) => name[0].toUpperCase() + name.slice(1).toLowerCase().replaceAll("_", " ");

/** @param {string} action */
export const actionName = (action) => (Object.hasOwn(ACTIONS, action) ? ACTIONS[action] : sentence(action));

/** Every save is stored as a set, so only the method says what happened. @param {{action: string, method?: string}} event */
export function kindOf({ action, method = "" }) {
  const name = method.slice(method.indexOf("/") + 1);
  return action === "register_set" && Object.hasOwn(ACTIONS, name) ? name : action;
}

/** @type {[RegExp, string][]} */
const TECHNICAL = [
  [
    /finishConnect|connection (refused|reset)|io exception|ClosedChannel|UnknownHost|no route to host/i,
    "It does not answer.",
  ],
  [/CallOptions deadline|ClientCall|DEADLINE_EXCEEDED/, "It does not answer in time."],
  [/format level/, 'This needs a newer data format. Run "assetmanagerd cluster upgrade".'],
];

/** Words for a technical message; nothing if people can read it as it is. @param {string} message */
export const plainly = (message) => TECHNICAL.find(([pattern]) => pattern.test(message))?.[1];

/** "metadata.size_bytes: is…" becomes "Size bytes: is…". @param {string} message */
export const withoutFieldName = (message) =>
  message.replace(/^(?:[a-z_]+(?:\[\d+])?\.)*([a-z_]+): /, (_, name) => `${sentence(name)}: `);
