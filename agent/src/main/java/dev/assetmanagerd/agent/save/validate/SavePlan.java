package dev.assetmanagerd.agent.save.validate;

import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.Warning;
import java.util.List;

/**
 * A valid save, before any byte is copied.
 *
 * @param members the stored assets that have the inherited files
 * @param warnings for the caller
 * @param nextRecord the directory's record once the save is accepted, except for the save itself
 */
public record SavePlan(
    SaveInput input,
    KnownSet parent,
    KnownSet origin,
    List<PlannedSaveFile> files,
    List<Asset> members,
    List<Warning> warnings,
    DirectoryRecord nextRecord) {}
