package dev.assetmanagerd.registry.transaction;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.ImageNameRows;
import dev.assetmanagerd.registry.table.ImportRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.StandingRows;
import dev.assetmanagerd.registry.table.blob.BackupRows;
import dev.assetmanagerd.registry.table.blob.BlobHolders;
import dev.assetmanagerd.registry.table.blob.BlobRows;
import dev.assetmanagerd.registry.table.blob.BlobWriters;
import dev.assetmanagerd.registry.table.blob.BlobsKeptForBackups;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.registry.table.blob.DigestRows;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import dev.assetmanagerd.registry.table.blob.UploadRows;
import dev.assetmanagerd.registry.table.quota.QuotaAccounting;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import java.util.Optional;

/** The registry's tables, as one transaction sees them. Not thread-safe. */
public class Tables extends ReadContext {
  public Tables(Sql sql, int formatLevel, long clockMillis) {
    super(sql, formatLevel, clockMillis);
  }

  public Optional<Asset> asset(String id) {
    return AssetRows.find(sql, id).map(Asset.Builder::build);
  }

  public VmRows vms() {
    return new VmRows(sql, formatLevel(), clockMillis());
  }

  public SaveRows saves() {
    return new SaveRows(sql, formatLevel(), clockMillis());
  }

  public RecoveryRecordRows recoveryRecords() {
    return new RecoveryRecordRows(sql, formatLevel(), clockMillis());
  }

  public ErasureRows erasures() {
    return new ErasureRows(sql, formatLevel(), clockMillis());
  }

  public DeletedAssetRows deleted() {
    return new DeletedAssetRows(sql, formatLevel(), clockMillis());
  }

  public BlobRows blobs() {
    return new BlobRows(sql, formatLevel(), clockMillis());
  }

  public BlobWriters writers() {
    return new BlobWriters(sql, formatLevel(), clockMillis());
  }

  public BlobHolders holders() {
    return new BlobHolders(sql, formatLevel(), clockMillis());
  }

  public BlobsKeptForBackups keptBlobs() {
    return new BlobsKeptForBackups(sql, formatLevel(), clockMillis());
  }

  public StoreRows store() {
    return new StoreRows(sql, formatLevel(), clockMillis());
  }

  public QuotaAccounting quotas() {
    return new QuotaAccounting(sql, formatLevel(), clockMillis());
  }

  public SetRows sets() {
    return new SetRows(sql, formatLevel());
  }

  public DigestRows digests() {
    return new DigestRows(sql, formatLevel());
  }

  public ChannelRows channels() {
    return new ChannelRows(sql, formatLevel());
  }

  public StandingRows standings() {
    return new StandingRows(this);
  }

  public ImageNameRows imageNames() {
    return new ImageNameRows(this);
  }

  public UploadRows uploads() {
    return new UploadRows(sql, clockMillis());
  }

  public BuildRows builds() {
    return new BuildRows(sql);
  }

  public ImportRows imports() {
    return new ImportRows(sql);
  }

  public BackupRows backups() {
    return new BackupRows(sql);
  }
}
